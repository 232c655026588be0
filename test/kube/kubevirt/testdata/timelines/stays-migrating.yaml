# The collector meets a target that waits.
steps:
- part: start
- part: target
- part: hand-off
- part: copy
