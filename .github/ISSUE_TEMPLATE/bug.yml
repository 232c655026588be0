name: Bug report
description: Allod does not do what its manual says.
body:
- type: textarea
  id: problem
  attributes:
    label: What happened, and what did you expect?
    description: Include the exact error message, and the steps to reproduce it if you know them.
  validations:
    required: true
- type: textarea
  id: status
  attributes:
    label: Version and status
    description: Paste the output of `kubectl allod version` and `kubectl allod status`. On a single host, use `allod-agent`.
    render: text
  validations:
    required: true
- type: input
  id: environment
  attributes:
    label: Environment
    description: Your Kubernetes distribution or container runtime, and your cloud or hardware. On a single host, also paste your CNI configuration above.
- type: textarea
  id: archive
  attributes:
    label: Bug report archive
    description: >-
      Run `kubectl allod bugreport` and drop the archive here. Tokens and keys are left out, but it has the names and
      IP addresses of your nodes and pods, and issues are public. Look through it first.
