# `make docs` copies the pages to build/pages, with the layout of the repository, so that the same links work in both.
site_name: kcli
docs_dir: ../../build/pages
site_dir: ../../build/site
exclude_docs: |
  docs/site/*
  !docs/site/wide.css
extra_css: [docs/site/wide.css]
hooks: [hooks.py]

strict: true
validation:
  omitted_files: warn
  absolute_links: warn
  unrecognized_links: warn
  anchors: warn

theme:
  name: material
  # The site loads nothing from other hosts.
  font: false
  features: [content.code.copy, navigation.footer, search.highlight]
  palette:
    - {media: "(prefers-color-scheme: light)", scheme: default, primary: black}
    - {media: "(prefers-color-scheme: dark)", scheme: slate, primary: black}

markdown_extensions:
  - tables
  - pymdownx.superfences
  - toc:
      permalink: true
      # Anchors as on GitHub.
      slugify: !!python/object/apply:pymdownx.slugs.slugify {kwds: {case: lower}}
