# golangci-lint v2. What test/arch judges (clock, randomness, exit, panic, sizes,
# environment) is not repeated here.
version: "2"

run:
  timeout: 60m # with empty caches it compiles and analyses all dependencies, and in CI it shares the cores
  build-tags: [integration] # the tests that need root or another program

linters:
  default: none
  enable:
    - contextcheck
    - errcheck
    - errorlint
    - forbidigo
    - gosec
    - govet
    - ineffassign
    - misspell
    - nolintlint
    - revive
    - staticcheck
    - unparam
    - unused
  settings:
    errcheck:
      exclude-functions:
        - fmt.Fprint
        - fmt.Fprintf
        - fmt.Fprintln
    forbidigo:
      analyze-types: true
      forbid:
        - pattern: ^context\.(Background|TODO)$
          msg: take the caller's context
        - pattern: ^time\.Sleep$
          msg: wait for what is awaited
        - pattern: ^fmt\.Print(f|ln)?$
          msg: write to the io.Writer that was passed in; stdout of the plugin is its result
        - pattern: ^os\.(Getenv|LookupEnv)$
          msg: only agent/config reads settings from the environment
        # Dumps that the kernel interrupts (EINTR) return part of the truth.
        - pattern: ^(netlink\.|\(?\*?netlink\.Handle\)?\.)(.*List|.*ListFiltered|LinkByAlias|.*Dump.*|ConntrackTable.*|GenlFamily.*)$
          pkg: ^github\.com/vishvananda/netlink$
          msg: use the function of that name in plugins/pkg/netlinksafe
    gosec:
      excludes:
        - G104 # errcheck knows more about it
        - G115 # integer conversions: the bounds are checked where values are decoded
        - G204 # processes are started by the agent's and the tests' own code
        - G301 # modes are chosen file by file: what is secret says so
        - G302
        - G304 # paths come from root's configuration
        - G306
        - G703
        - G404 # chance is for back-off, not for secrets
    govet:
      enable-all: true
      disable:
        - fieldalignment # order fields for the reader
        - shadow         # err in an inner scope is idiom
    nolintlint:
      require-explanation: true
      require-specific: true
    revive:
      rules:
        - name: exported
          arguments: [disableStutteringCheck]
        - name: package-comments
        - name: context-as-argument
          arguments: [{allowTypesBefore: "*testing.T,testing.TB"}]
        - name: context-keys-type
        - name: error-return
        - name: error-strings
        - name: errorf
        - name: increment-decrement
        - name: receiver-naming
        - name: superfluous-else
        - name: time-naming
        - name: unexported-return
        - name: var-declaration
    staticcheck:
      checks: [all, -ST1000, -ST1003, -ST1016, -ST1020, -ST1021, -ST1022]
  exclusions:
    rules:
      # Package main makes the context and owns stdout. The environment is read by agent/config
      # for settings, and in one file for a call of a runtime.
      - path: ^((cni/allod|agent/allod-agent|agent/kubectl-allod|install/enforcer)/[a-z]+|install/release/(.+/)?main)\.go$
        linters: [forbidigo]
        text: context\.(Background|TODO)|fmt\.Print
      - path: ^(agent/config/|cni/plugin/call\.go$)
        linters: [forbidigo]
        text: os\.(Getenv|LookupEnv)
      # These files repeat interrupted dumps themselves, and never return a part of one.
      - path: ^tunnel/kernel/(dump|socket)\.go$
        linters: [forbidigo]
        text: netlinksafe
      # This one drops a part of a dump. netlinksafe would add two modules to the agent.
      - path: ^agent/node/hostlink/hostlink\.go$
        linters: [forbidigo]
        text: netlinksafe
      # A bug report keeps a part of a dump, and says that it is one.
      - path: ^agent/ctl/query/network\.go$
        linters: [forbidigo]
        text: netlinksafe
      - path: (^test/|_test\.go$)
        linters: [forbidigo]
        text: context\.|os\.|fmt\.
      - path: (^test/|_test\.go$)
        linters: [contextcheck, gosec, unparam]
      - path: ^internal/fixtures/storetest/
        linters: [unparam]
      # A command gets its context from cobra when it runs, not when it is made.
      - path: ^agent/allod-agent/main\.go$
        linters: [contextcheck]
      # Nothing is lost when closing fails after reading; what writes checks it.
      - source: ^\s*defer .*\.Close\(\)
        linters: [errcheck]
      - path: (^test/|_test\.go$|^internal/fixtures/storetest/)
        linters: [errcheck]
        text: Close|RemoveAll|table\.Watch
      # It asserts, and returns the error for those who look at it further.
      - path: ^test/netns/
        linters: [errcheck]
        text: r\.refused
      # In tests what reports failures comes first, whatever its type.
      - path: _test\.go$
        linters: [revive]
        text: context-as-argument
      # One comment may serve several names, and need not start with them.
      - text: should be of the form
        linters: [revive]

issues:
  max-issues-per-linter: 0
  max-same-issues: 0
