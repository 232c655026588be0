guards: cases S2, K35
steps:
- part: start
- part: target
- part: hand-off
- part: copy
- part: switch
- part: finish
