- name: Read the installed version
  ansible.builtin.command:
    argv: "{{ rollcall_format.query }}"
  register: rollcall_installed
  # Both package managers exit with 1 if the package is not installed.
  failed_when: rollcall_installed.rc > 1
  changed_when: false
  check_mode: false

- name: Find out whether this host is enrolled
  ansible.builtin.command: "{{ rollcall_enrollment_test }}"
  register: rollcall_enrolled
  failed_when: rollcall_enrolled.rc > 1
  changed_when: false
  check_mode: false

- name: Find out whether this host belongs to a cluster without being enrolled
  ansible.builtin.command: grep --quiet --no-messages '"clusterId":."' /var/lib/rollcall/meta.json
  register: rollcall_has_cluster
  failed_when: false
  changed_when: false
  check_mode: false
  when: rollcall_enrolled.rc != 0

# The role could neither ask such a server for the health of its cluster nor enroll it.
- name: Refuse such a host
  ansible.builtin.fail:
    msg: This host belongs to a cluster that was set up by hand, or has lost its enrollment. Run `rollcall doctor` there.
  when: rollcall_has_cluster.rc | default(1) == 0

- name: Install or upgrade the package
  ansible.builtin.include_tasks: install.yml
  when: rollcall_needs_package

- name: Enroll this host
  ansible.builtin.include_tasks: enroll.yml
  when: rollcall_enrolled.rc != 0

- name: Update the metadata of an enrolled host, and what it allows
  ansible.builtin.include_tasks: profile.yml
  when: rollcall_enrolled.rc == 0 and rollcall_profile_options | length > 0 and not ansible_check_mode

- name: Enable and start the service
  ansible.builtin.systemd:
    name: rollcall
    enabled: true
    state: started
  # With --check, the package was not really installed, so there may be no service.
  when: not ansible_check_mode or rollcall_installed.stdout is match('installed ')

# A restart returns when the server serves again, so only a new server has to wait here, for its vote. The last server checks the result.
- name: Wait until the cluster is healthy with this server
  ansible.builtin.include_tasks: wait-for-servers.yml
  when:
    - not ansible_check_mode and rollcall_role == 'server'
    - rollcall_enrolled.rc != 0 or inventory_hostname == ansible_play_hosts_all | last

- name: Wait until this client agent has synced with a server
  ansible.builtin.command: rollcall info --format json
  register: rollcall_info
  until: rollcall_info.rc == 0 and (rollcall_info.stdout | from_json).Sync.ComparedAt != ''
  retries: "{{ rollcall_health_attempts }}"
  delay: 2
  changed_when: false
  when: not ansible_check_mode and rollcall_role == 'client'
