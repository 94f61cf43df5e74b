name: release

# Builds and checks what a tag releases. It publishes nothing.
on:
  push:
    tags: ["[0-9]+.[0-9]+.[0-9]+"]

permissions:
  contents: read

jobs:
  packages:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-python@v6
        with:
          python-version-file: .python-version
      - name: Build the sdist, and the wheel from the sdist
        run: pipx run --spec build pyproject-build && pipx run twine check --strict dist/*
      - name: Check the version
        run: |
          test -f "dist/kcli_kafka-$GITHUB_REF_NAME.tar.gz"
          grep --line-regexp --extended-regexp "## $GITHUB_REF_NAME \([0-9]{4}-[0-9]{2}-[0-9]{2}\)" CHANGELOG.md
      - name: Use the wheel outside the source tree
        working-directory: ${{ runner.temp }}
        run: |
          python -m venv installed
          . installed/bin/activate
          pip install --quiet "$GITHUB_WORKSPACE"/dist/*.whl
          kcli --version | grep --fixed-strings "kcli $GITHUB_REF_NAME "
          kcli cluster run -- sh -ec 'kcli topics create first; seq 3 | kcli produce first; kcli consume first --last 1 > last.txt'
          test "$(cat last.txt)" = 3
      - uses: actions/upload-artifact@v4
        with:
          name: packages
          path: dist

  image:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
      - run: docker build --tag kcli-kafka .
      - name: Use the image through Kafka's scripts
        run: |
          docker run --detach --name kafka kcli-kafka
          docker exec kafka kcli --version | grep --fixed-strings "kcli $GITHUB_REF_NAME "
          docker exec kafka /opt/kafka/bin/kafka-topics.sh --bootstrap-server localhost:9092 --create --topic first
          docker exec kafka kcli docker-wrapper health
      - if: failure()
        run: docker logs kafka
