# You must set these two:
#   rollcall_version          the version that every host should have, such as 1.0.0
#   rollcall_package_folder   the absolute path of the folder with the packages, on the machine that runs Ansible

# deb or rpm.
rollcall_package_format: "{{ 'deb' if ansible_facts.os_family == 'Debian' else 'rpm' }}"

# Further options of `rpm --upgrade`.
rollcall_rpm_options: []

# The metadata of a host (`--meta`), such as {role: web}. To remove a key from a host, give the key an empty value.
rollcall_meta: {}

# What checks from `rollcall apply` may use on a host (`--allow`), such as [programs, containers]. The list replaces the
# host's earlier list, and null leaves that list as it is. With containers or docker, the agent and its scripts can become root.
rollcall_allow: null

# Further options of `rollcall init` and `rollcall enroll`, such as [--node, web-1]. They apply only when a host enrolls.
rollcall_enroll_options: []

# The role asks this many times whether the cluster is healthy, with pauses of 2 seconds, before it gives up.
rollcall_health_attempts: 150
