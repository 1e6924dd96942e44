# Installs, enrolls and upgrades rollcall. See README.md in this folder.
# Ansible finishes one host before it begins the next, and stops at the first host that fails.
- name: Set up the servers of rollcall
  hosts: rollcall_servers
  serial: 1
  become: true
  gather_subset: ["!all", "!min", distribution, platform]
  roles: [rollcall]

- name: Set up the client agents of rollcall
  hosts: rollcall_clients:!rollcall_servers
  serial: "{{ rollcall_clients_at_once | default(1) }}"
  any_errors_fatal: true
  become: true
  gather_subset: ["!all", "!min", distribution, platform]
  roles: [rollcall]
