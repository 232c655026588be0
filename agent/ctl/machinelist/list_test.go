// SPDX-License-Identifier: Apache-2.0

package machinelist

import (
	"bytes"
	"encoding/csv"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"pgregory.net/rapid"

	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/internal/manifest"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

// expand writes out the short forms of the tests: M1 is a MAC address, and @31 an IP.
var expand = strings.NewReplacer("M1", "00:50:56:aa:bb:01", "M2", "00:50:56:aa:bb:02", "M3", "00:50:56:aa:bb:03", "@", "192.168.10.").Replace

var lan = []netip.Prefix{netip.MustParsePrefix("192.168.10.0/24")}

var today = Options{Now: time.Date(2027, 1, 15, 8, 0, 0, 0, time.UTC)}

// describe returns the machines as "NAME MAC IP...", and then the lines of the remarks.
func describe(l List) string {
	var parts []string
	for _, m := range l.Machines {
		parts = append(parts, strings.TrimSpace(m.Name+" "+m.MAC+" "+strings.Trim(fmt.Sprint(m.Addrs), "[]")))
	}
	add := func(kind string, remarks []Remark) {
		for _, r := range remarks {
			parts = append(parts, fmt.Sprint(kind, " ", r.Row.Line))
		}
	}
	add("outside", l.Outside)
	add("ignored", l.Ignored)
	add("skipped", l.Skipped)
	add("doubtful", l.Doubtful)
	return strings.Join(parts, " / ")
}

type readCase struct {
	name, file string
	options    Options
	want       string
}

var tables = []readCase{
	{name: "misleading columns", want: "db M1 @31 fd00::31 / skipped 3 / skipped 4", file: "VM,Network,Mac Address,IPv4 Address,IPv6 Address,Annotation,Host,Gateway IP\n" +
		`db,@0,M1,"@31, 169.254.7.9","fe80::1%12, FD00:0::31","was @99, with M3",@5,@1` + "\noff,@0,M2,,,@98,@5,@1\ntemplate,@0,M3,unknown,,,@5,@1"},
	{name: "RVTools 4.8", want: "db M1 @31", file: "VM,Powerstate,Template,SRM Placeholder,NIC label,Adapter,Network,Switch,Connected,Starts Connected," +
		"Mac Address,Type,IPv4 Address,IPv6 Address,Host,VI SDK Server\n" +
		"db,poweredOn,False,False,Network adapter 1,Vmxnet3,LAN,dvs1,True,True,M1,assigned,@31,fe80::1,@5,@6"},
	{name: "RVTools before 4.1.2", want: "db M1 @31", file: "VM;Powerstate;Adapter;Network;Mac Address;Type;IP Address\n" +
		"db;poweredOn;E1000;LAN;M1;assigned;@31, fe80::1"},
	{name: "RVTools with -DBColumnNames", want: "db M1 @31 fd00::31", file: "vNetworkVMName,vNetworkMacAddress,vNetworkMacAddressType,vNetworkIP4Address,vNetworkIP6Address\n" +
		"db,M1,assigned,@31,fd00::31"},
	{name: "a cell with several lines", file: "Name,MAC,IP,Note\n\"d\nb\",M1,\"@31\n@32\",\nweb,M2,,", want: "d b M1 @31 @32 / skipped 5 / doubtful 2"},
	{name: "titles above the header", file: "sep=;\nIP plan;2027\n#TYPE x\n\n#;IP-Adresse;MAC-Adresse\n1;@31;M1\n;;\n2;@32;", want: "M1 @31 / skipped 8"},
	{name: "empty cells between tabs", file: "Name\tNote\tMAC\tIP\tGateway\n\t\tM1\t\t@1\nweb\t\tM2\t@32/24\t@1", want: "web M2 @32 / skipped 2"},
	{name: "spaces around quotes", file: `Name; MAC; IP` + "\n" + `"a; b"; "M1"; " @31/255.255.255.0 "`, want: "a; b M1 @31"},
	{name: "quotes in a title and a name", file: "The 19\" racks\nName,MAC,IP\n\"19\"\" rack\",005056AABB01,\u200b@31\u00a0", want: `19" rack M1 @31`},
	{
		name: "Windows-1252", file: "Name;MAC;IP;Stra\xdfe\nB\xfcro;M1;@31;\nweb;M2\xa0;\xa0@32;S\xfcd\nK\xfcche;M3;@33 @330;",
		want: "B\ufffdro M1 @31 / web M2 @32 / K\ufffdche M3 @33 / doubtful 2 / doubtful 4 / doubtful 4",
	},
	{name: "a name that is no UTF-8 behind a mark", file: "\ufeffName,MAC,IP\nB\xfcro,M1,@31\n\ufffd,M2,@32", want: "B\ufffdro M1 @31 / \ufffd M2 @32 / doubtful 2"},
	{name: "the VM's name beats the interface's", file: "Name,Virtual Machine,Primary MAC,IP Addresses\neth0,wiki,M1,@31/24", want: "wiki M1 @31"},
	{name: "PowerCLI's adapters", file: "Parent,Name,MacAddress,IPAddress\ndb,Network adapter 1,M1,@31", want: "db M1 @31"},
	{name: "client IDs", file: "IPAddress,ScopeId,ClientId\n@31,@0,00-50-56-aa-bb-01\n@32,@0,01-00-50-56-aa-bb-02", want: "M1 @31 / skipped 3"},
	{name: "MAC addresses beat client IDs", file: "ip_address;client_id;hw_address\n@31;M3;M1\n@32;M2;", want: "M1 @31 / skipped 3"},
	{name: "rows of one MAC address", file: "MAC,IP\nM1,@32\nM2,@40\n0050.56AA.BB01,@31 @32", want: "M1 @32 @31 / M2 @40 / doubtful 4"},
	{name: "a row for each family", file: "VM,MAC,IP\ndb,M1,@31\ndb,M1,fd00::31\ncopy,M1,@31", want: "db M1 @31 fd00::31 / doubtful 4"},
	{name: "a second interface", file: "VM,MAC,IP,NIC2 MAC,NIC2 Address\ndb,M1,@31,M2,@41\nweb,M3,@33,,", want: "db M1 @31 / web M3 @33 / doubtful 2"},
	{name: "a header like a comment", file: "#Name,MAC,IP,Gateway\ndb,M1,@31,\nweb,M2,DHCP,@1", want: "db M1 @31 / skipped 3"},
	{name: "a note with a MAC address", file: "VM,MAC,IP,Note\ndb,M1,@31 255.255.255.0,\"was\nM2, with @32\"", want: "db M1 @31"},
	{name: "joined exports", file: "Name,MAC,IP,Gateway\ndb,M1,@31,@1\nName,MAC,Gateway,IP\nweb,M2,@1,@32", want: "db M1 @31 / web M2 @32"},
	{name: "cells that have moved", file: "MAC,Name,Gateway,IP\nM1,web, old,@1,@31\nM2,db,@1,@32", want: "db M2 @32 / skipped 2"},
	{name: "cells that have moved into an empty one", file: "MAC,Name,Host,IP,Note\nM1,web, old,@5,,\nM2,db,,@32,", want: "db M2 @32 / skipped 2"},
	{name: "cells that have moved into a missing one", file: "MAC,Name,Host,IP,Note\nM1,web, old,@5,@31\nM2,db,@5,@32,\nM3,ns,@5,@33", want: "db M2 @32 / ns M3 @33 / skipped 2"},
	{name: "a missing cell", file: "MAC,Name,IP,Uplink\nM1,@31,@1\nM2,db,@32", want: "db M2 @32 / skipped 2"},
	{name: "a missing cell before other IPs", file: "VM,MAC,IP,Uplink\ndb,M1,@31,@1\nweb,M2,@1", want: "db M1 @31 / skipped 3"},
	{name: "a missing cell that can move no IP", file: "IP,MAC,Gateway\n@31,M1,@1\n@32,M2", want: "M1 @31 / M2 @32"},
	{name: "a column of deleted rows", file: "MAC,IP,Deleted\nM1,@31,no\nM2,@32,yes", want: "M1 @31 / ignored 3"},
	{name: "subnets", file: "MAC,IP\nM1,@0/24\nM1,fd00::/64\nM2,@32/31\nM3,@0/16", want: "M2 @32 / M3 @0 / skipped 2 / skipped 3"},
	{name: "a separator behind every row", file: "MAC,Name,IP,Gateway\nM1,web,@31,@1,\nM2,db,@32,@1,", want: "web M1 @31 / db M2 @32"},
	{name: "empty cells where none can have moved", file: "Name,MAC,IP\nweb,M1,@31,,\ndb,M2,@32", want: "web M1 @31 / db M2 @32"},
	{name: "IPv4 comes first", file: "MAC,IP\nM1,fd00::31 @31\nM2,fd00::32\nM2,@32", want: "M1 @31 fd00::31 / M2 @32 fd00::32"},
	{name: "a floating IP", file: "MAC,IP\nM1,@50 @31\nM2,@32 @32\nM3,fd00::2 fd00::1", want: "M1 @50 @31 / M2 @32 / M3 fd00::2 fd00::1 / doubtful 2 / doubtful 4"},
	{name: "comments", file: "Name,MAC,IP\n# servers\n#old,M1,@31\n#N/A,M2,@32\n#3,M3,@33", want: "#N/A M2 @32 / #3 M3 @33 / ignored 2 / skipped 3"},
	{
		name: "the leases of Windows", want: "M1 @31 / M2 @32 / ignored 4 / ignored 5",
		file: "IPAddress,ScopeId,AddressState,ClientId,ServerIP\n@31,@0,Active,M1,@2\n@32,@0,InactiveReservation,M2,@2\n@33,@0,Expired,M3,@2\n@34,@0,Declined,M1,@2",
	},
	{name: "switches", file: "MAC,IP,Enabled,Disabled,Warranty status\nM1,@31,true,no,expired\nM2,@32,False,,\nM3,@33,,yes,", want: "M1 @31 / ignored 3 / ignored 4"},
	{
		name: "rows without an IP on several networks", options: Options{CIDRs: lan},
		file: "Network,MAC,IP\nb,M2,unknown\na,M2,172.17.0.1\na,M1,@31\na,M2,172.17.0.1\nb,M3,10.0.0.7\na,M2,\nc,M2,\nb,M2,@320",
		want: "M1 @31 / outside 2 / outside 3 / outside 5 / outside 6 / skipped 7 / skipped 8 / skipped 9",
	},
	{
		name: "bad MAC addresses", file: "MAC,IP\n5.056E+09,@30\n000000000000,@31\n01:00:5e:00:00:fb,@32\nM1 M2,@33\nM3,@34",
		want: "M3 @34 / skipped 2 / skipped 3 / skipped 4 / skipped 5",
	},
	{name: "bad IPs", file: "MAC,IP\nM1,@320\nM2,@32 @330\nM3,0.0.0.0", want: "M2 @32 / skipped 2 / skipped 4 / doubtful 3"},
	{
		name: "the subnet comes first", file: "MAC,IP\nM1,@31 10.0.0.1 10.0.0.2 10.0.0.3 10.0.0.4\nM2,10.0.0.1\n,10.0.0.9\nM3,",
		options: Options{CIDRs: lan}, want: "M1 @31 / outside 3 / outside 4 / skipped 5",
	},
	{
		name: "named columns", file: "Hostname,Gast,Karte,MAC,Old IP,New IP\nesx,db,M1,M3,@31,@55",
		options: Options{NameColumn: "gast", MACColumn: "Karte", IPColumns: []string{"new ip"}}, want: "db M1 @55",
	},
	{
		name: "words beside an IP", file: "MAC,IP\nM1,@31 (static)\nM2,formerly @32\nM3,@1 (gateway)\nM3,@33 old @34",
		want: "M1 @31 / skipped 3 / skipped 4 / skipped 5 / doubtful 2",
	},
	{name: "a state that a running machine can have", file: "MAC,IP,State\nM1,@31,Active\nM2,@32,Backup\nM3,@33,Free", want: "M1 @31 / ignored 4 / skipped 3"},
	{
		name: "dates of expiry", options: today, want: "M1 @31 / M2 @32 / M3 @33 / doubtful 3",
		file: "MAC,IP,Lease Expiration,Warranty expires\nM1,@31,1/3/2027 1:00 AM,2020-01-01\nM2,@32,12/30/2026 1:00 AM,\nM3,@33,2027-01-15,",
	},
	{name: "comments of two networks", file: "MAC,IP\nM1,@31\n#,M2,@32\n#,M3,10.0.0.3", options: Options{CIDRs: lan}, want: "M1 @31 / ignored 4 / skipped 3"},
	{name: "several named columns", file: "MAC,IP 1,IP 2\nM1,@31,@55", options: Options{IPColumns: []string{"IP 2", "IP 1"}}, want: "M1 @55 @31 / doubtful 2"},
}

var lines = []readCase{
	{
		name: "dnsmasq", want: "M1 @31 fd00::31 / skipped 4 / skipped 5 / skipped 6",
		file: "# mac,ip\ndhcp-range=@200,@250\ndhcp-host=db,M1,@31,[fd00::31],24h # was @94\n#dhcp-host=M2,@32\ndhcp-host=M2,ignore\ndhcp-host=M2,M3,@33",
	},
	{name: "ip neigh", file: "@31 dev br0 lladdr M1 STALE\nfe80::1 dev br0 lladdr M1 STALE\n@32 dev br0 FAILED", want: "M1 @31 / skipped 2 / skipped 3"},
	{name: "arp", file: "? (@31) at 0:50:56:aa:bb:1 on en0\n  @255  ff-ff-ff-ff-ff-ff  static", want: "M1 @31 / skipped 2"},
	{name: "dhcpd", file: "host db { hardware ethernet M1; fixed-address @31; }", want: "M1 @31"},
	{name: "a mistyped IP", file: "M1 @31 web1.example.com\nM2 @320 fd00::32", want: "M1 @31 / M2 fd00::32 / doubtful 2"},
	{name: "a mask and a suffix", file: "db,M1,@31,255.255.255.0,[::31]", want: "M1 @31"},
	{name: "names like labels", file: "router: @1 M1\nM2 dns @2\ndhcp-host=M3,set:gw,free,@3", want: "M1 @1 / M2 @2 / M3 @3"},
	{name: "a flat list with gaps", file: "db M1 @31\noff M2\nprinter @40\nto do", want: "M1 @31 / ignored 4 / skipped 2 / skipped 3"},
	{
		name: "dnsmasq with many halves", want: "M1 @31 / skipped 1 / skipped 2 / skipped 3 / skipped 4",
		file: "dhcp-option=3,@1\ndhcp-host=M2,printer\ndhcp-host=laptop,@60\ndhcp-host=M3,set:red\ndhcp-host=M1,@31",
	},
	{name: "Ansible", file: "db ansible_host=@31 mac=M1\nweb ansible_host=@32 mac=M2", want: "M1 @31 / M2 @32"},
	{name: "dnsmasq.leases", file: "1700000000 M1 @31 db 01:M1\nduid 00:01:00:01:2c:5f:M3\n0 77 fd00::32 web 00:03:00:01:M2", want: "M1 @31 / ignored 2 / skipped 3"},
	{name: "virsh", file: " Expiry Time   MAC address   Protocol   IP address\n-------------\n 2027-01-10 04:00:00   M1   ipv4   @31/24\n", want: "M1 @31"},
	{name: "Windows' arp", file: "\nInterface: @5 --- 0xb\n  Internet Address   Physical Address   Type\n  @31   M1   dynamic", want: "M1 @31 / ignored 3 / skipped 2"},
	{name: "Markdown", file: "| Name | MAC | IP |\n|---|---|---|\n| db | M1 | @31 |\n| web | `M2` | **@32** |", want: "M1 @31 / M2 @32"},
	{name: "Linux's arp", file: "Address  HWtype  HWaddress  Flags Mask  Iface\ndb  (incomplete)  br0\n@31  ether  M1  C  br0", want: "M1 @31"},
	{name: "/proc/net/arp", file: "IP address  HW type  Flags  HW address  Mask  Device\n@31  0x1  0x2  M1  *  br0", want: "M1 @31"},
	{name: "arp without names", file: "? (@31) at M1 [ether] on br0\n? (@32) at M2 [ether] on br0", want: "M1 @31 / M2 @32"},
	{
		name: "Cisco's arp", want: "M1 @31 / M2 @32",
		file: "sw1#show ip arp\nProtocol  Address  Age (min)  Hardware Addr  Type  Interface\nInternet  @31  5  M1  ARPA  Vlan10\nInternet  @32  -  M2  ARPA  Vlan10",
	},
	{
		name: "dhcp-lease-list", options: today, want: "M1 @31 / M2 @32 / doubtful 5",
		file: "Reading leases from /var/lib/dhcp/dhcpd.leases\nMAC  IP  hostname  valid until  manufacturer\n=====\n" +
			"M1  @31  db  2027-02-01 04:00:00 -NA-\nM2  @32  -NA-  2026-02-01 04:00:00 -NA-",
	},
	{name: "settings above dnsmasq's hosts", file: "# by MAC address\nbogus-priv\ndhcp-host=M1,lan,@31\ndhcp-host=M2,lan,@32", want: "M1 @31 / M2 @32"},
	{name: "dnsmasq's file of hosts", file: "# servers\nM1,set:lan,@31\nM2,set:lan,@32", want: "M1 @31 / M2 @32"},
	{name: "one machine with its name", file: "db @31 M1", want: "M1 @31"},
	{name: "a repeated word below a known title", file: "MAC Type IP\nM1 static @31\nM2 static @32", want: "M1 @31 / M2 @32"},
	{name: "labels of several words", file: "Name: db IP address: @31 MAC: M1\nMAC: M2 Remote IP: @5\nM3 peer address @6", want: "M1 @31 / skipped 2 / skipped 3"},
	{name: "an ID like a MAC address", file: "mac=005056aabb01 ip=@31\na24e5a6b7c8d files @32", want: "M1 @31 / skipped 2"},
	{
		name: "dhcpd with a subnet", want: "M2 @32 / skipped 4",
		file: "subnet @0 netmask 255.255.255.0 {\n  option domain-name-servers @2, @3;\n  range @100 @199;\n  host a { hardware ethernet M1; }\n" +
			"  host b { hardware ethernet M2; fixed-address @32; option routers @1; }\n}",
	},
	{
		name: "a network of libvirt", want: "M1 @31 / skipped 7 / skipped 9 / skipped 10",
		file: "<network>\n  <mac address='M3'/>\n  <ip address='@1' prefix='24'>\n    <range start='@100' end='@199'/>\n    <host mac='M1' ip='@31'/>\n" +
			"    <!--\n    <host mac='M2' ip='@32'/>\n    -->\n    <host mac='M2' name='a'/>\n    <host name='b' ip='@33'/>",
	},
	{name: "other comments", file: "M1 @31 // was @30\n// M2 @32\n/*\nM2 @32\n*/\n; M2 @32\n! M2 @32\n;M3;@33", want: "M1 @31 / M3 @33 / skipped 2 / skipped 4 / skipped 6 / skipped 7"},
	{
		name: "RouterOS's terse export", want: "M1 @31 / skipped 2",
		file: `/ip dhcp-server lease add address=@31 comment="#1, expired @9" disabled=no mac-address=M1` + "\n/ip dhcp-server lease add address=@32 disabled=yes mac-address=M2",
	},
	{name: "RouterOS's terse print", file: "0   address=@31 mac-address=M1\n;;; was @9\n1 X address=@32 mac-address=M2", want: "M1 @31 / skipped 3"},
	{
		name: "an object on each line", want: "M1 @31 / skipped 2 / skipped 3 / skipped 4",
		file: `{"mac":"M1","ip":"@31","dns":["@2","@3"],"disabled":false}` + "\n" + `{"mac":"M2","ip":null,"default_gateway":"@1"}` + "\n" +
			`{"mac":"M3","ip":"@33","state":"free"}` + "\n{mac: M3, ip: @34, enabled: false}",
	},
	{name: "an element on each line", file: "<h><mac>M1</mac><ip>@31</ip><disabled>0</disabled></h>\n<h><mac>M2</mac><ip>@32</ip><disabled/></h>", want: "M1 @31 / skipped 2"},
	{
		name: "IPs with other labels", want: "M1 @31 / skipped 2 / skipped 3 / skipped 4",
		file: "hwaddr=M1,gw=@1,gw6=fd00::1,ip=@31/24\ngw4=@1,dns=@2,hwaddr=M2,ip=dhcp\n<mac>M2</mac><gateway>@1</gateway>\nhardware ethernet M3; next-server @2;",
	},
	{
		name: "labels with spaces", want: "M1 @31 / skipped 2 / skipped 3",
		file: `a = { mac = "M1", ip = "@31", gateway = "@1" }` + "\n" + `b = { mac = "M2", dns_servers = ["@2"] }` + "\nhardware ethernet M3; option acme.hub-address @4;",
	},
	{
		name: "unknown labels", want: "M1 @31 / skipped 2 / skipped 3 / skipped 4",
		file: "a=@31 M1\n- {mac: M2, hypervisor: @5}\nbmc=@6 mac=M2\nip=@33 mac=M3 bmc6=fd00::6",
	},
	{
		name: "words about something else", want: "M1 @31 / M2 @32 / skipped 3 / skipped 4 / doubtful 1 / doubtful 2",
		file: "ip=@31 mac=M1 swap=disabled\nb,M2,@32,expired warranty\nc,M3,@33,expired\nM3 @34 disabled",
	},
	{name: "dnsmasq's free order", file: "M1,@31\nM2,web,@32\ndhcp-host=a,M3,@33\ndhcp-host=M3,a,@33", want: "M1 @31 / M2 @32 / M3 @33"},
	{name: "tabs that align", file: "a\tM1\t@31\nb\tM2\t\t@32", want: "M1 @31 / M2 @32"},
	{name: "a further IP of virsh", file: " vnet0  M1  ipv4  @31/24\n -      -   ipv6  fd00::31/64", want: "M1 @31 / skipped 2"},
	{name: "expiry in dnsmasq.leases", options: today, file: "1900000000 M1 @31 a *\n1700000000 M2 @32 b *\n0 M3 @33 c *", want: "M1 @31 / M2 @32 / M3 @33 / doubtful 2"},
	{name: "commented lines of two networks", file: "M1 @31\n#M2 @32\n#M3 10.0.0.3", options: Options{CIDRs: lan}, want: "M1 @31 / ignored 3 / skipped 2"},
}

const (
	kea4 = "address,hwaddr,client_id,valid_lifetime,expire,subnet_id,hostname,state,user_context\n"
	kea6 = "address,duid,valid_lifetime,expire,subnet_id,lease_type,prefix_len,hostname,hwaddr,state\n"
)

var leases = []readCase{
	{name: "a renewal", file: kea4 + "@31,M1,,60,1800000060,1,db,0,\n@31,M1,,60,1800000090,1,db,0,", want: "db M1 @31"},
	{name: "a deleted lease", file: kea4 + "@30,M1,,60,1800000060,1,,0,\n@30,M1,,0,1800000060,1,,0,\n@31,M1,,60,1800000060,1,,0,", want: "M1 @31 / ignored 3"},
	{name: "a declined lease", file: kea4 + "@30,M2,,60,1800000060,1,,0,\n@30,,,60,1800000060,1,,1,\n@31,M1,,60,1800000060,1,,0,", want: "M1 @31 / ignored 3"},
	{name: "a new holder in a second file", file: kea4 + "@31,M2,,60,1800000060,1,,0,\n" + kea4 + "@31,M1,,60,1800000090,1,,0,", want: "M1 @31"},
	{name: "the newest of two", file: kea4 + "@30,M1,,60,1800000060,1,,0,\n@31,M1,,60,1800000090,1,,0,", want: "M1 @31 @30 / doubtful 2"},
	{name: "a spreadsheet's numbers", file: kea4 + "@30,M1,,0.00E+00,1.8E+09,1,,0.0,\n@31,M1,,60.0,1.8E+09,1,,0.0,", want: "M1 @31 / ignored 2"},
	{name: "JSON in a cell", file: kea4 + `@31,M1,,60,1800000060,1,,0,{ "a": 1&#x2c "b": 2 }`, want: "M1 @31"},
	{
		name: "expiry", options: Options{Now: time.Unix(1800000070, 0)}, want: "M1 @31 / M3 @33 / skipped 3",
		file: kea4 + "@31,M1,,60,1800000090,1,,0,\n@32,M2,,60,1800000060,1,,0,\n@33,M3,,4294967295,1700000000,1,,0,",
	},
	{
		name: "IPv6", want: "M1 fd00::31 / ignored 3 / ignored 5",
		file: kea6 + "fd00::31,00:03,60,1800000060,1,0,128,,M1,0\nfd00:1::,00:03,60,1800000060,1,2,56,,M1,0\n" +
			"fd00::32,00:04,60,1800000060,1,0,128,,M2,0\nfd00::32,00:04,60,1800000060,1,0,128,,M2,2",
	},
}

func TestRead(t *testing.T) {
	for _, tt := range slices.Concat(tables, lines, leases) {
		for _, lineEnd := range []string{"\n", "\r\n", "\r"} {
			list, err := Read([]byte(strings.ReplaceAll(expand(tt.file), "\n", lineEnd)), tt.options)
			if got := describe(list); got != expand(tt.want) || err != nil {
				t.Errorf("%s, with %q: got %s, %v\nwant %s", tt.name, lineEnd, got, err, expand(tt.want))
			}
		}
	}
}

// refusals have a part of the error in want.
var refusals = []readCase{
	{name: "an empty file", want: "no row"},
	{name: "only a header", file: "MAC,IP\n", want: "no row"},
	{name: "xlsx", file: zipSignature + "M1 @31", want: "CSV"},
	{name: "xls", file: xlsSignature + "M1 @31", want: "CSV"},
	{name: "a program", file: "\x7fELF\x00 M1 @31", want: "no text"},
	{name: "UTF-16 without a mark", file: "M\x00A\x00C\x00", want: "UTF-16"},
	{name: "two columns of IPs", file: "MAC,Old IP,New IP\nM1,@31,@55", want: `"Old IP" and "New IP"`},
	{name: "a usual and an unusual one", file: "MAC,IP,NewIPAddress\nM1,@31,\nM2,,@55", want: `"IP" and "NewIPAddress"`},
	{name: "two columns of IPv6 addresses", file: "MAC,IP,IPv6\nM1,fd00::1,fd00::2", want: `"IP" and "IPv6"`},
	{name: "one name for two columns", file: "MAC,IP,IP\nM1,@31,@55", options: Options{IPColumns: []string{"IP"}}, want: `"IP" and "IP"`},
	{name: "only an unusual one", file: "MAC,iLO IP\nM1,@31", want: `"iLO IP"`},
	{name: "no column of IPs", file: "VM,MAC,Host\ndb,M1,@5", want: "--ip-column"},
	{name: "no column of MAC addresses", file: "VM,Primary IP Address,UUID\ndb,@31,005056aabb01", want: "--mac-column"},
	{name: "two columns of MAC addresses", file: "MAC,hwaddr,IP\nM1,M2,@31", want: `"MAC" and "hwaddr"`},
	{name: "a flag for a missing column", file: "MAC,IP\nM1,@31", options: Options{IPColumns: []string{"IP", "IP6"}}, want: `"IP6"`},
	{name: "a flag for a title in Windows-1252", file: "MAC;B\xfcro\nM1;@31", options: Options{IPColumns: []string{"Büro"}}, want: "UTF-8"},
	{name: "an unknown title in Windows-1252", file: "MAC;IP-Adresse B\xfcro\nM1;@31", want: "UTF-8"},
	{name: "flags for two titles in Windows-1252", file: "Ger\xe4t;B\xfcro\nM1;@31", options: Options{MACColumn: "Gerät", IPColumns: []string{"Büro"}}, want: "UTF-8"},
	{name: "a flag without a header", file: "M1,@31", options: Options{MACColumn: "MAC"}, want: "no header"},
	{name: "PowerShell's arrays", file: "MacAddress,IPAddresses\nM1,System.String[]", want: "-join"},
	{name: "an open quote", file: "title\nName,MAC,IP\ndb,M1,@31\n\"web,M2,@32\nmail,M3,@33", want: "line 4:"},
	{name: "ditto marks", file: "MAC,IP,Note\nM1,@31,\"\nM2,@32,\"\nM3,@33,", want: "line 2:"},
	{name: "a bare quote", file: "title\nMAC,IP,Note\nM1,\"@31\n@32\",19\" rack\nM3,@33,", want: "line 4: a cell has a quote"},
	{name: "text behind a quote", file: "MAC,IP,Note\nM1,@31,\nM2,@32,\"old\" box\nM3,@33,", want: "line 3:"},
	{name: "a line with a gateway", file: "M1 @31\nM2 @32 @1\nM3 @33 @1", want: "line 3 has several"},
	{name: "a machine outside the subnet, and its DNS server", file: "M1 10.0.0.7 @2", options: Options{CIDRs: lan}, want: "line 1 has several"},
	{name: "the only row has an empty cell too many", file: "MAC,Name,Gateway,IP,Note\nM1,web, old,@1,@31,", want: "no row"},
	{name: "dhcpd.conf", file: "host a { hardware ethernet M1; fixed-address @31; }\nhost b {\nhardware ethernet M2;\nfixed-address @32;\n}", want: "lines 3 and 4"},
	{name: "dhcpd.leases", file: "lease @31 {\n  binding state free;\n  hardware ethernet M1;\n}", want: "dhcp-lease-list"},
	{name: "wrapped lines", file: "/ip dhcp-server lease\nadd address=@31 mac-address=M1 \\\n    server=lan", want: "export terse"},
	{name: "a flag above its entry", file: " 0   @31 M1\n 1 X ;;; old\n     @32 M2", want: "line 2 disables"},
	{name: "a state below its entry", file: "- {mac: M1, ip: @31,\n     disabled: true}", want: "lines 1 and 2"},
	{name: "an IP below its entry", file: "- mac: M1\n  ip: @31", want: "lines 1 and 2"},
	{name: "an unknown label on every line", file: "a mac=M1 ilo_address=@31\nb mac=M2 ilo_address=@32", want: "no row"},
	{name: "an IP in another column", file: "a;M1;@31;\nb;M2;;@1", want: "line 2 stands in another place"},
	{name: "an IP behind a missing one", file: "M1,@31,\nM2,DHCP,@1", want: "line 2 stands in another place"},
	{name: "an IP in a sentence", file: "a,M1,@31\nb,M2,formerly @32", want: "line 2 stands in another place"},
	{name: "an IP behind words", file: "a M1 @31\nb M2 uses gateway @1", want: "line 2 stands in another place"},
	{name: "an aligned column of hosts", file: "Name VMHost       MacAddress\nbüro @5 M1", want: "line 1 seems to be a header"},
	{name: "a column of hosts between bars", file: "MAC|IP|Host\nM1|@31|\nM2||@5", want: "line 1 seems to be a header"},
	{name: "a column that may have names or IPs", file: "IP MAC Host\n@31 M1 db", want: "line 1 seems to be a header"},
	{name: "an aligned column of states", file: "IP  MAC  State\n@31 M1 active\n@32 M2 free", want: "line 1 seems to be a header"},
	{name: "RouterOS's table", file: "Flags: X - DISABLED\nColumns: ADDRESS, MAC-ADDRESS, SERVER\n0   @31 M1 lan\n1 X @32 M2 lan", want: "export terse"},
	{name: "an aligned column of other IPs", file: "MAC Address  IP Address  OOB IP\nM1  @31\nM2              @6", want: "line 1 seems to be a header"},
	{name: "two known titles of IPs", file: "MAC|IP|Address\nM1||@5", want: "line 1 seems to be a header"},
	{name: "a header in a comment", file: "# VM MAC IP Gateway\ndb M1 dhcp @1", want: "line 1 seems to be a header"},
	{name: "a second table", file: "MAC IP\nM1 @31\nMAC Peer\nM2 @5", want: "line 3 seems to be a header"},
	{name: "a header in another language", file: "Naam;Kaart;Nummer;Standaardgateway\ndb;M1;;@1", want: "--ip-column"},
	{name: "a word before all IPs", file: "10 M1 remote @5\n10 M2 remote @6", want: `"remote"`},
	{name: "words before the only IP", file: "M1 dev vxlan10 dst @5 self", want: `"dst"`},
	{name: "a subnet and its gateway", file: "M1 @0/24 @1", want: "line 1 has several"},
	{name: "only rows that lack a cell", file: "MAC,Name,IP,Gateway\nM1,@31,@1\nM2,db,@32", want: "no row"},
	{name: "netsh's clients", file: "@31 - 255.255.255.0 - M1 - INACTIVE\n@32 - 255.255.255.0 -M2 - NEVER EXPIRES", want: "Export-Csv"},
	{name: "two types of Infoblox", file: "header-a,ip_address,mac_address\nheader-b,mac_address,ip_address\nb,M1,@31\na,@32,M2", want: "line 4: this export of Infoblox"},
	{name: "an entry that repeats its IP", file: " 1 X address=@31 mac-address=M1\n     status=bound active-address=@31 active-mac-address=M1", want: "export terse"},
	{name: "YAML", file: "hosts:\n  - {mac: M1, ip: @31}\n  - mac: M2\n    ip: @32", want: "YAML"},
	{name: "JSON", file: "[\n {\n  \"mac\": \"M1\",\n  \"ip\": \"@31\"\n }\n]", want: "JSON"},
	{name: "JSON in one line", file: `[{"mac":"M1","ip":"@31"},{"mac":"M2","ip":"@32"}]`, want: "JSON"},
	{name: "pfSense", file: "<staticmap>\n\t<mac>M1</mac>\n\t<ipaddr>@31</ipaddr>\n</staticmap>", want: "XML"},
	{name: "OpenWrt", file: "config host\n\toption mac 'M1'\n\toption ip '@31'", want: "line 1 begins an entry of several lines"},
	{name: "a list of PowerShell", file: "IPAddress : @31\nClientId  : M1\n\nIPAddress : @32\nClientId  : M2\nNote : M3 has @33", want: "lines 1 and 2"},
	{name: "netsh", file: "Dhcp Server dc Scope @0 Add reservedip @31 005056aabb01", want: "Export-Csv"},
	{name: "Cisco's bindings", file: "IP address  Client-ID/\n@31  0050.56aa.bb01  Infinite\n@32  0100.5056.aabb.02  Infinite", want: "show ip arp"},
	{name: "a log", file: "DHCPACK(br0) @31 M1\nDHCPRELEASE(br0) @31 M1", want: "line 2 is from a DHCP server's log"},
	{name: "the log of Windows", file: "ID,Date,Time,Description,IP Address,Host Name,MAC Address\n12,01/10/27,04:00:00,Release,@31,db,M1", want: "log"},
	{name: "Kea without its header", file: "@31,M1,,0,1800000060,1,db,0,", want: "first line"},
	{name: "Markdown with a gateway", file: "| MAC | IP | Gateway |\n| M1 | @31 | |\n| M2 | DHCP | @1 |", want: "Markdown"},
	{name: "flags for Markdown", file: "| MAC | IP |\n| M1 | @31 |", options: Options{MACColumn: "MAC"}, want: "CSV"},
	{name: "one IP twice", file: "VM,MAC,IP\ndb,M1,@31\nweb,M2,@31\nmail,M3,@31", want: `M1 in line 2 ("db"), and M3 in line 4 ("mail")`},
	{name: "five IPs", file: "MAC,IP\nM1,@1 @2 @3\nM1,@4 @5", want: "M1 in line 2 has 5 IPs"},
}

func TestReadRefuses(t *testing.T) {
	for _, tt := range slices.Concat(refusals, []readCase{
		{name: "too many machines", file: listMany(pool.MaxMACReservations + 1), want: "from line 4097 on"},
		{name: "too many lines", file: "M1 @31" + strings.Repeat("\n", maxLines+1), want: "lines"},
		{name: "a long line", file: "M1 @31" + strings.Repeat(" ", maxLineLength), want: "line 1 is longer"},
	}) {
		list, err := Read([]byte(expand(tt.file)), tt.options)
		if err == nil || !strings.Contains(err.Error(), expand(tt.want)) || list.Machines != nil {
			t.Errorf("%s: got %d machines and %v, want an error with %s", tt.name, len(list.Machines), err, expand(tt.want))
		}
	}
}

func TestReadAdvisesAFlagOnlyIfItCanHelp(t *testing.T) {
	const oneNetwork, twoNetworks = "M1 @31\nM2 @31", "M1 @31\nM2 @31\nM3 10.0.0.3"
	for _, tt := range []struct {
		file  string
		cidrs []netip.Prefix
		want  bool
	}{
		{twoNetworks, nil, true},
		{twoNetworks, []netip.Prefix{netip.MustParsePrefix("0.0.0.0/0")}, false},
		{oneNetwork, nil, false},
	} {
		_, err := Read([]byte(expand(tt.file)), Options{CIDRs: tt.cidrs})
		if err == nil || strings.Contains(err.Error(), "--cidr") != tt.want {
			t.Errorf("%q with %v: got %v", tt.file, tt.cidrs, err)
		}
	}
}

func listMany(n int) string {
	var file strings.Builder
	for i := range n {
		fmt.Fprintf(&file, "0200.0000.%04x 10.0.%d.%d\n", i, i>>8, i&255)
	}
	return file.String()
}

func TestTheLargestListCanBeApplied(t *testing.T) {
	list, err := Read([]byte(listMany(pool.MaxMACReservations)), Options{})
	if err != nil {
		t.Fatal(err)
	}
	checkManifest(t, list)
}

// checkManifest checks that apply reads the machines back from both formats, unchanged.
func checkManifest(t *testing.T, list List) {
	t.Helper()
	want := v1alpha1.FromReservation(pool.Reservation{Name: "imported", Hosts: list.Machines})
	for _, format := range []output.Format{output.YAML, output.JSON} {
		var text bytes.Buffer
		if err := format.Write(&text, want, nil); err != nil {
			t.Fatal(err)
		}
		objects, _, err := manifest.Read(&text, nil)
		if err != nil {
			t.Fatalf("%s: %v", format, err)
		}
		if diff := cmp.Diff([]v1alpha1.Object{want}, objects); diff != "" {
			t.Fatalf("%s: %s", format, diff)
		}
	}
}

func FuzzRead(f *testing.F) {
	for _, tt := range slices.Concat(tables, lines, leases, refusals) {
		f.Add([]byte(expand(tt.file)))
	}
	for _, name := range []string{"007", "no", "1e3", "~", "<<", "2027-01-05", "12:30", "--- a", `x}], reservedCIDRs: [0.0.0.0/0] # \ 🙂`, "\x1b[2J", strings.Repeat("é", 300)} {
		f.Add([]byte(expand("Name;MAC;IP\n" + name + ";M1;@31\n" + name + ";52:54:00:12:34:56;@32\n" + name + ";" + name)))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		list, err := Read(data, Options{CIDRs: lan[:len(data)%2]})
		for _, r := range slices.Concat(list.Outside, list.Ignored, list.Skipped, list.Doubtful) {
			if text := r.Row.String() + r.Why; strings.ContainsAny(text, "\n\r\x1b") {
				t.Errorf("the remark %q is no plain line", text)
			}
		}
		if err == nil {
			checkManifest(t, list)
		}
	})
}

// However a spreadsheet saves a table, the same machines are read.
func TestAnySpreadsheet(t *testing.T) {
	encodings := []encoding.Encoding{
		unicode.UTF8, unicode.UTF8BOM,
		unicode.UTF16(unicode.LittleEndian, unicode.UseBOM), unicode.UTF16(unicode.BigEndian, unicode.UseBOM),
	}
	rapid.Check(t, func(t *rapid.T) {
		order := rapid.Permutation([]int{0, 1, 2, 3, 4}).Draw(t, "order of columns")
		var file strings.Builder
		w := csv.NewWriter(&file)
		w.Comma, w.UseCRLF = rapid.RuneFrom([]rune(",;\t")).Draw(t, "separator"), rapid.Bool().Draw(t, "CRLF")
		write := func(cells ...string) {
			row := make([]string, len(cells))
			for i, column := range order {
				row[i] = cells[column]
			}
			_ = w.Write(row) // to memory
		}
		for range rapid.IntRange(0, 2).Draw(t, "titles") {
			write("Servers; by IP, 2027", "", "", "", "")
		}
		write("Name", "MAC address", "IP Address", "Gateway", "Note")
		var want []pool.MACReservation
		for i := range rapid.IntRange(1, 5).Draw(t, "rows") {
			name := rapid.StringMatching(`([aü€,;"][aü€,;"#]{0,3}|#N/A)?`).Draw(t, "name")
			m := pool.MACReservation{Name: name, MAC: fmt.Sprintf("00:50:56:aa:bb:%02x", i), Addrs: []netip.Addr{netip.AddrFrom4([4]byte{10, 0, 0, byte(i + 2)})}}
			write(name, strings.ToUpper(m.MAC), m.Addrs[0].String(), "10.0.0.1", rapid.SampledFrom([]string{"", "10.0.0.99", "a\nb"}).Draw(t, "note"))
			want = append(want, m)
		}
		w.Flush()
		data, err := rapid.SampledFrom(encodings).Draw(t, "encoding").NewEncoder().String(file.String())
		if err != nil {
			t.Fatal(err)
		}
		if list, err := Read([]byte(data), Options{}); describe(list) != describe(List{Machines: want}) || err != nil {
			t.Fatalf("got %s, %v from:\n%s", describe(list), err, &file)
		}
	})
}
