name: release

# Builds and checks what a tag releases. It publishes nothing.
on:
  push:
    tags: ["[0-9]+.[0-9]+.[0-9]+"]

permissions:
  contents: read

# A build that cannot compile the kernels fails, instead of leaving them interpreted.
env:
  KCLI_KERNELS: compiled

jobs:
  sdist:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-python@v7
        with:
          python-version-file: .python-version
      # The runner's pipx uses the system's Python, which is too old for kcli's build.
      - name: Build the sdist
        run: |
          python -m pip install --quiet build twine
          python -m build --sdist
          python -m twine check --strict dist/*
      - name: Check the version
        run: |
          test -f "dist/kcli_kafka-$GITHUB_REF_NAME.tar.gz"
          grep --line-regexp --extended-regexp "## $GITHUB_REF_NAME \([0-9]{4}-[0-9]{2}-[0-9]{2}\)" CHANGELOG.md
      - name: Install the sdist outside the source tree
        working-directory: ${{ runner.temp }}
        run: |
          python -m venv installed
          . installed/bin/activate
          pip install --quiet "$GITHUB_WORKSPACE"/dist/*.tar.gz
          kcli --version | grep --fixed-strings "kcli $GITHUB_REF_NAME "
          kcli cluster run -- sh -ec 'kcli topics create first; seq 3 | kcli produce first; kcli consume first --last 1 > last.txt'
          test "$(cat last.txt)" = 3
      - uses: actions/upload-artifact@v7
        with:
          name: sdist
          path: dist

  # There is no pure wheel: installers would prefer it to the sdist, and leave the kernels interpreted.
  wheels:
    needs: sdist
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 60
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm, macos-latest, macos-15-intel, windows-2025]
    steps:
      - uses: actions/download-artifact@v8
        with:
          name: sdist
      # pyproject.toml has the options.
      - run: pipx run cibuildwheel "kcli_kafka-$GITHUB_REF_NAME.tar.gz"
        shell: bash
      - uses: actions/upload-artifact@v7
        with:
          name: wheels for ${{ matrix.runner }}
          path: wheelhouse

  image:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
      - run: docker build --tag kcli-kafka .
      - name: Use the image through Kafka's scripts
        run: |
          docker run --detach --name kafka kcli-kafka
          docker exec kafka kcli --version | grep --fixed-strings "kcli $GITHUB_REF_NAME "
          docker exec kafka /opt/kafka/bin/kafka-topics.sh --bootstrap-server localhost:9092 --create --topic first
          docker exec kafka kcli docker-wrapper health
      - if: failure()
        run: docker logs kafka
