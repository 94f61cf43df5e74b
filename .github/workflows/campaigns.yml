name: campaigns

on:
  schedule:
    - cron: "23 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

# A build that cannot compile the kernels fails, instead of leaving them interpreted.
env:
  KCLI_KERNELS: compiled

jobs:
  # Each campaign at its full size, with new seeds. The job `windows` replaces the target that uses Wine.
  campaign:
    name: ${{ matrix.targets }}
    runs-on: ubuntu-24.04
    timeout-minutes: 300
    strategy:
      fail-fast: false
      matrix:
        include:
          - targets: thorough
            variables: PYTEST_OPTIONS="-m 'not campaign' --timeout 360"
          # `thorough` runs what the imitation of macOS skips, and the job `windows` what `portable` skips.
          - targets: macos
            expected_skips: SKIPPED
          - targets: portable
            expected_skips: about Windows
          - targets: last-release guard-mutants
          - targets: interrupted-changes
          - targets: degraded-cluster older-versions cluster-states bad-links
          - targets: moves
          - targets: sim sim-mutants
            variables: SEEDS=2000
          - targets: chaos chaos-jobs
            variables: SECONDS=540
          - targets: conformance
          - targets: differential fuzz
          - targets: kafka-releases degraded-kafka
          - targets: calibration bench paced-producer
            variables: BENCH=--smoke
          - targets: browser hosts containers kubernetes
    steps:
      # The updates from earlier releases check out their commits.
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
      # The simulator's seeds are recorded with this version.
      - uses: actions/setup-python@v7
        with:
          python-version-file: .python-version
      - uses: actions/setup-java@v6
        with:
          distribution: temurin
          java-version: "25"
      - uses: actions/setup-go@v7
        with:
          go-version: "1.27"
      - uses: actions/setup-node@v7
        with:
          node-version: "26"
      - if: contains(matrix.targets, 'kubernetes')
        uses: mamba-org/setup-micromamba@v3
      # Ubuntu forbids user namespaces. Without them, the commands of the manual would be skipped.
      - run: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
      # The runner has Maven, Chrome, PowerShell, pipx and sshd. Some tests run kcli as another user.
      - name: Install what the tests would skip
        run: |
          sudo apt-get update
          sudo apt-get install --yes zsh fish krb5-kdc krb5-admin-server krb5-user libkrb5-dev
          pipx install uv
          make .venv/bin/.installed
          .venv/bin/pip install gssapi
          chmod o+x "$HOME"
      # With this shell, a pipe fails if make does.
      - shell: bash
        run: >-
          sudo env "PATH=$PATH" "JAVA_HOME=$JAVA_HOME" KCLI_KERNELS=compiled
          make --keep-going ${{ matrix.targets }} ${{ matrix.variables }} TEST_SEED=${{ github.run_number }}
          2>&1 | tee "$RUNNER_TEMP/campaign.log"
      - name: Check that nothing else was skipped
        env:
          EXPECTED_SKIPS: ${{ matrix.expected_skips }}
        run: if grep ^SKIPPED "$RUNNER_TEMP/campaign.log" | grep -v "${EXPECTED_SKIPS:-^$}"; then exit 1; fi

  # Users get the newest releases of the libraries, not those of constraints.txt.
  newest-libraries:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
      - uses: actions/setup-python@v7
        with:
          python-version-file: .python-version
      - run: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
      - run: make pytest CONSTRAINTS=

  windows:
    runs-on: windows-2025
    timeout-minutes: 60
    env:
      KAFKA_VERSION: 4.4.0
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-python@v7
        with:
          python-version-file: .python-version
      - uses: actions/setup-java@v6
        with:
          distribution: temurin
          java-version: "25"
      - run: python -m pip install -c constraints.txt ".[sql]" pytest pytest-timeout
      - name: Download Apache Kafka
        working-directory: ${{ runner.temp }}
        run: |
          Invoke-WebRequest "https://archive.apache.org/dist/kafka/$env:KAFKA_VERSION/kafka_2.13-$env:KAFKA_VERSION.tgz" -OutFile kafka.tgz
          tar -xzf kafka.tgz --strip-components 1
      # Java is called directly, because Kafka's batch files build a class path that can be too long for cmd.
      - name: Run the portable tests against one node
        run: |
          $PSNativeCommandUseErrorActionPreference = $true
          $jars = "$env:RUNNER_TEMP/libs/*;"
          $config = "$env:RUNNER_TEMP/config/server.properties"
          $id = java -cp $jars kafka.tools.StorageTool random-uuid | Select-Object -Last 1
          java -cp $jars kafka.tools.StorageTool format --standalone --cluster-id $id --config $config
          $broker = Start-Process java -ArgumentList "-cp", $jars, "kafka.Kafka", $config -NoNewWindow -PassThru
          try {
            kcli brokers --bootstrap-server localhost:9092 --wait 2m
            pytest tests/portable -rfEsx --bootstrap-server localhost:9092
          } finally {
            Stop-Process $broker
          }
