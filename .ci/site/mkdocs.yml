# The manual as a site: `make docs`. The navigation comes from docs/README.md, through pages.py.
site_name: Millrace
site_description: A distributed log that speaks the Kafka protocol
docs_dir: ../../docs
site_dir: ../../build/site
use_directory_urls: false
hooks: [pages.py, search.py]

strict: true
validation:
  omitted_files: warn
  absolute_links: warn
  unrecognized_links: warn
  anchors: warn

theme:
  name: material
  custom_dir: theme
  font: false # the default fonts come from a CDN
  features:
    - content.code.copy
    - navigation.footer
    - navigation.sections
    - navigation.tabs
    - search.highlight
    - toc.integrate # leaves more width for tables
  palette:
    - media: "(prefers-color-scheme: light)"
      scheme: default
      toggle: {icon: material/weather-night, name: Switch to dark mode}
    - media: "(prefers-color-scheme: dark)"
      scheme: slate
      toggle: {icon: material/weather-sunny, name: Switch to light mode}
extra_css: [manual.css]
extra: {homepage: index.html}

plugins:
  - search:
      # A dot within a word does not separate, so that a config's name is one search term.
      # Stop words separate too: the theme keeps them in queries, where "a" would match every word with that prefix.
      separator: '[\s\-,:;=/()\[\]{}"?]+|\.(?!\w)|^(?:[Aa]n?|[Tt]he|[Ii][ns]?|[Cc]an|[Hh]ow|do|to|o[fn]|my|and)$'

markdown_extensions:
  - toc: {permalink: true, toc_depth: 3}
