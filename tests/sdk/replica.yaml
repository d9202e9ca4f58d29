# What test_ansible.py plays: the tags of a replica that somebody else has made.
- hosts: localhost
  gather_facts: false
  tasks:
    - amazon.aws.kms_key:
        region: eu-west-1
        key_id: "{{ key }}"
        tags: {team: "{{ team }}"}
