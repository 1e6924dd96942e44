- name: Set the metadata and the rights
  ansible.builtin.command:
    argv: "{{ ['rollcall', 'enroll'] + rollcall_profile_options }}"
  register: rollcall_profile
  changed_when: "'Nothing was changed' not in rollcall_profile.stdout"

- name: Restart a running agent, which reads these settings only at its start
  when: "'systemctl restart' in rollcall_profile.stdout"
  block:
    - name: Wait until the cluster can do without this server
      ansible.builtin.include_tasks: wait-for-servers.yml
      when: rollcall_role == 'server'

    - name: Restart the agent
      ansible.builtin.systemd:
        name: rollcall
        state: restarted
  rescue:
    # The next run finds the settings unchanged, and restarts nothing.
    - name: Ask for the restart
      ansible.builtin.fail:
        msg: The new settings are saved, but may not be in use. When the cluster is healthy, run `systemctl restart rollcall` on this host.
