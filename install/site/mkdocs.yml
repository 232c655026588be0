# The manual as a website. `make site` builds it into bin/site.
site_name: Allod
site_description: IP address management for Kubernetes
site_url: !ENV [ALLOD_SITE_URL, ""] # the page for a wrong URL cannot use relative links
repo_url: !ENV [ALLOD_HOMEPAGE, ""]
edit_uri: ""
docs_dir: ../../docs
use_directory_urls: false
strict: true
hooks: [hooks.py]

theme:
  name: material
  custom_dir: theme
  font: false # so that readers' browsers ask no other server
  palette: { primary: indigo, accent: blue }
  features: [navigation.top, search.highlight]
extra_css: [allod.css]

extra:
  # Where a search leads first, for words that are in several headings or in none. It also does if the search has more words.
  first_hits:
    - [install, install.html]
    - [uninstall, upgrade.html#uninstall]
    - [rename, pools.html#rename-a-pool]
    - [RVTools, vm-import.html]
    - [ContainerCreating, troubleshooting.html#a-pod-has-no-ip]
    - [architecture, how-it-works.html]

markdown_extensions:
  - tables
  - pymdownx.highlight: { pygments_lang_class: true }
  - pymdownx.superfences
  - toc:
      permalink: true
      toc_depth: 3
      slugify: !!python/object/apply:pymdownx.slugs.slugify { kwds: { case: lower } } # the same anchors as on GitHub

nav:
  - Start: README.md
  - Tutorials: [pod-lan.md, vm-lan.md, from-whereabouts.md, pod-network.md, playground.md]
  - About: [how-it-works.md, comparison.md, limits.md, performance.md]
  - Install: [install.md, distributions.md, one-host.md, migrate.md]
  - Use: [pools.md, static-ips.md, secondary-networks.md, kubevirt.md, vm-import.md, load-balancer.md, networking.md, network-policy.md]
  - Operate: [troubleshooting.md, monitoring.md, upgrade.md, recovery.md, security.md]
  - Reference:
      - cli.md
      - output.md
      - findings.md
      - resources.md
      - cni.md
      - helm-values.md
      - configuration.md
      - permissions.md
      - metrics.md
      - alerts.md
  - Design:
      - design/README.md
      - design/code-map.md
      - design/allocation.md
      - design/storage.md
      - design/node.md
      - design/collection.md
      - design/owners.md
      - design/network.md
      - design/migration.md
      - design/diagnosis.md
      - design/scale.md
      - design/testing.md
      - design/release.md
      - design/invariants.md
      - design/cases.md
      - design/dependencies.md
