// SPDX-License-Identifier: Apache-2.0

package apiserver

// Access has the address and the credentials that another machine needs to use a server.
type Access struct {
	URL        string
	CA         []byte
	AdminToken string
}

// AccessAt returns the access for a machine that reaches this machine's loopback at an IPv4
// address. The certificate is valid there if the address is the server's --advertise-address.
func (s *Server) AccessAt(address string) Access {
	return Access{URL: "https://" + address + ":" + s.ports[2].number, CA: s.ca, AdminToken: s.adminToken}
}

// Remote returns a server that runs on another machine. Methods that need the server's processes
// or files, such as Restart, must not be called. dir is the directory for the files of clients.
func Remote(a Access, dir string) *Server {
	return &Server{dir: dir, url: a.URL, ca: a.CA, adminToken: a.AdminToken}
}
