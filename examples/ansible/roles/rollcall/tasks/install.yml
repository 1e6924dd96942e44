- name: Refuse to go back to an older version
  ansible.builtin.assert:
    that: rollcall_version is version(rollcall_installed.stdout.split()[1] | replace('~', '-'), '>', version_type='semver')
    fail_msg: "rollcall_version is {{ rollcall_version }}, but a newer version is {{ rollcall_installed.stdout }}."
    quiet: true
  when: rollcall_installed.stdout is match('installed ')

# An upgrade restarts a running agent. If another server is down at that moment, the cluster may lose its quorum.
- name: Make sure that the cluster can spare this server
  when: not ansible_check_mode and rollcall_role == 'server' and rollcall_enrolled.rc == 0
  block:
    - name: Find out whether the agent runs
      ansible.builtin.command: systemctl is-active rollcall
      register: rollcall_active
      failed_when: false
      changed_when: false

    - name: Wait until the cluster is healthy before the upgrade
      ansible.builtin.include_tasks: wait-for-servers.yml
      when: rollcall_active.rc == 0

- name: Look for the library libatomic, which Node.js needs
  ansible.builtin.command: /sbin/ldconfig --print-cache
  register: rollcall_libraries
  changed_when: false
  check_mode: false

- name: Install libatomic
  when: "'libatomic.so.1' not in rollcall_libraries.stdout"
  block:
    - name: Install libatomic with apt
      ansible.builtin.apt:
        name: libatomic1
        update_cache: true
      when: ansible_facts.os_family == 'Debian'

    - name: Install libatomic on other systems
      ansible.builtin.package:
        name: "{{ 'libatomic' if ansible_facts.os_family == 'RedHat' else 'libatomic1' }}"
      when: ansible_facts.os_family != 'Debian'

# Only root can write to /var/cache, so no other user can replace the file before it is installed.
- name: Copy the package to the host
  ansible.builtin.copy:
    src: "{{ rollcall_package_folder }}/{{ rollcall_format.file }}"
    dest: "/var/cache/{{ rollcall_format.file }}"
    mode: "0644"

- name: Install the package
  ansible.builtin.command:
    argv: "{{ rollcall_format.install + ['/var/cache/' ~ rollcall_format.file] }}"
  changed_when: true

- name: Delete the copy of the package
  ansible.builtin.file:
    path: "/var/cache/{{ rollcall_format.file }}"
    state: absent
