blank_issues_enabled: true
contact_links:
- name: Report a vulnerability
  url: https://github.com/allod/allod/security/advisories/new
  about: Report it in private. Do not open a public issue.
