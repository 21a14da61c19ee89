name: Book
on:
  push: {branches: [main]}
  workflow_dispatch:
permissions: {contents: read}
concurrency: {group: pages, cancel-in-progress: false}
jobs:
  build:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    permissions: {contents: read, pages: read}
    env:
      KCM_LITE_REPOSITORY: ${{ github.server_url }}/${{ github.repository }}
      KCM_LITE_REQUIRE_LIVE_CELLS: "1"
      KCM_LITE_REQUIRE_PROGRAMS: "1"
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with: {node-version: 26}
      - uses: actions/setup-python@v7
        with: {python-version: "3.14", cache: pip, cache-dependency-path: "requirements*.txt"}
      - id: pages
        uses: actions/configure-pages@v6
      - run: make pdf epub
        env: {KCM_LITE_SITE: "${{ steps.pages.outputs.base_url }}"}
      - run: make book
      - name: Run a cell of the built site in Chrome
        run: |
          make .venv/dev-ready
          .venv/bin/pytest tests/browser/test_selection.py -k test_the_built_site_runs_a_cell
      - uses: actions/upload-pages-artifact@v5
        with: {path: _build/html}
  deploy:
    needs: build
    runs-on: ubuntu-latest
    permissions: {pages: write, id-token: write}
    environment: {name: github-pages, url: "${{ steps.deployment.outputs.page_url }}"}
    steps:
      - id: deployment
        uses: actions/deploy-pages@v5
