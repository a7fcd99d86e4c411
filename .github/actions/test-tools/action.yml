name: Install the test tools
description: Installs Java for TLC, Python to download TLC and z3, and Node.js for the run page.

runs:
  using: composite
  steps:
    - uses: actions/setup-java@v5
      with:
        distribution: temurin
        java-version: "17"
    - uses: actions/setup-python@v6
      with:
        python-version: "3.12"
    - uses: actions/setup-node@v5
      with:
        node-version: "26"
