# Values that the tasks derive. They are not meant to be set.
rollcall_servers: "{{ groups['rollcall_servers'] }}"
rollcall_role: "{{ 'server' if inventory_hostname in rollcall_servers else 'client' }}"

# A host is enrolled if it has both files. An interrupted enrollment lacks the second.
rollcall_enrollment_test: test -e /var/lib/rollcall/enrollment/cert.pem -a -e /etc/rollcall.d/enrollment.yaml

rollcall_profile_options: >-
  {{ rollcall_meta.items() | map('join', '=') | map('regex_replace', '^', '--meta=') | list
     + ([] if rollcall_allow is none else ['--allow=' ~ (['none', rollcall_allow] | flatten | join(','))]) }}

# dpkg and rpm write a prerelease such as 1.0.0-rc.1 as 1.0.0~rc.1.
rollcall_package_version: "{{ rollcall_version | replace('-', '~') }}"
rollcall_needs_package: "{{ rollcall_installed.stdout != 'installed ' ~ rollcall_package_version }}"
rollcall_debian_architectures: { x86_64: amd64, aarch64: arm64 }

rollcall_formats:
  deb:
    file: "rollcall_{{ rollcall_package_version }}_{{ rollcall_debian_architectures[ansible_facts.architecture] }}.deb"
    query: [dpkg-query, --show, "--showformat=${db:Status-Status} ${Version}", rollcall]
    # Configuration files that were changed on the host stay as they are.
    install: [dpkg, --install, --force-confdef, --force-confold]
  rpm:
    file: "rollcall-{{ rollcall_package_version }}-1.{{ ansible_facts.architecture }}.rpm"
    query: [rpm, --query, "--queryformat=installed %{VERSION}", rollcall]
    install: "{{ ['rpm', '--upgrade'] + rollcall_rpm_options }}"
rollcall_format: "{{ rollcall_formats[rollcall_package_format] }}"
