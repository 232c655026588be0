# The static binaries that `make build` made; they need nothing else.
FROM scratch
COPY bin/allod bin/allod-agent bin/kube-network-policies bin/loopback bin/portmap bin/ptp /
ENTRYPOINT ["/allod-agent"]
