name: Install Meridian
description: Puts `meridian`, a multi-Region test cluster for AWS KMS, on the PATH of a Linux or macOS runner.

inputs:
  version:
    description: A release such as `0.5.0`, or `latest`. By default the version of this action's own commit.
    required: false
  url:
    description: A folder with the files of a release, such as a mirror. It overrides `version`.
    required: false

outputs:
  path:
    description: The installed program.
    value: ${{ steps.install.outputs.path }}
  version:
    description: Its version, such as `0.5.0`.
    value: ${{ steps.install.outputs.version }}

runs:
  using: composite
  steps:
    - id: install
      shell: bash
      env:
        VERSION: ${{ inputs.version }}
        URL: ${{ inputs.url }}
        # It is empty with `uses: ./`.
        REPOSITORY: ${{ github.action_repository || github.repository }}
      run: '"$GITHUB_ACTION_PATH/deploy/github-action"'
