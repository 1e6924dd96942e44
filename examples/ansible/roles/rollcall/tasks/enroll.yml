- name: Report that this host would enroll
  ansible.builtin.debug:
    msg: "{{ inventory_hostname }} would enroll as a {{ rollcall_role }}."
  changed_when: true
  when: ansible_check_mode

- name: Enroll
  when: not ansible_check_mode
  vars:
    rollcall_enrolled_servers: "{{ rollcall_servers_tested.results | selectattr('rc', 'eq', 0) | map(attribute='item') | list }}"
  block:
    # All servers are asked, so that a first server that was reinstalled joins the cluster instead of creating a second one.
    - name: Find the servers that are enrolled
      ansible.builtin.command: "{{ rollcall_enrollment_test }}"
      delegate_to: "{{ item }}"
      loop: "{{ rollcall_servers }}"
      register: rollcall_servers_tested
      failed_when: rollcall_servers_tested.rc > 1
      changed_when: false

    - name: Require a cluster, unless this is the first server
      ansible.builtin.assert:
        that: rollcall_enrolled_servers | length > 0 or inventory_hostname == rollcall_servers[0]
        fail_msg: "There is no cluster yet. Run the playbook for {{ rollcall_servers[0] }} first."
        quiet: true

    - name: Stop an agent that was started before the enrollment
      ansible.builtin.systemd:
        name: rollcall
        state: stopped

    # These tasks see tokens, so Ansible must not log them. The last task shows their error messages, which contain no token.
    - name: Create the cluster
      ansible.builtin.command:
        argv: "{{ ['rollcall', 'init'] + rollcall_profile_options + rollcall_enroll_options }}"
      register: rollcall_init
      changed_when: true
      failed_when: false
      no_log: true
      when: rollcall_enrolled_servers | length == 0

    - name: Create a join token for this host alone
      ansible.builtin.command:
        argv:
          [
            rollcall,
            join-token,
            create,
            --role,
            "{{ rollcall_role }}",
            --uses,
            "1",
            --ttl,
            10m,
            --description,
            "Ansible, for {{ inventory_hostname }}",
          ]
      delegate_to: "{{ rollcall_enrolled_servers | first | default(inventory_hostname) }}"
      register: rollcall_token
      changed_when: true
      failed_when: false
      no_log: true
      when: rollcall_enrolled_servers | length > 0

    # The token goes through standard input, because every user of a host can read the arguments of its processes.
    - name: Join the cluster
      ansible.builtin.command:
        argv: "{{ ['rollcall', 'enroll', '--token-file', '/dev/stdin'] + rollcall_profile_options + rollcall_enroll_options }}"
        stdin: "{{ rollcall_token.stdout }}"
      register: rollcall_enroll
      changed_when: true
      failed_when: false
      no_log: true
      when: rollcall_token.rc | default(1) == 0

    - name: Show why the enrollment has failed
      ansible.builtin.fail:
        msg: "{{ rollcall_failures[0].stderr or rollcall_failures[0].msg }}"
      vars:
        rollcall_failures: "{{ [rollcall_init, rollcall_token, rollcall_enroll] | selectattr('rc', 'defined') | rejectattr('rc', 'eq', 0) | list }}"
      when: rollcall_failures | length > 0
