# Waits until all servers of the cluster are healthy, and this one votes.
- name: Read the node id of this server
  ansible.builtin.command: rollcall info --format json
  register: rollcall_info
  until: rollcall_info.rc == 0
  retries: "{{ rollcall_health_attempts }}"
  delay: 2
  changed_when: false

- name: Read the operator token
  ansible.builtin.slurp:
    src: /etc/rollcall.d/operator.token
  register: rollcall_operator_token
  no_log: true

- name: Wait for healthy servers
  block:
    # The status is 200 only if all servers are healthy. A new server is missing from the list at first, and then has no vote for 10 seconds.
    - name: Ask for the health of the servers
      ansible.builtin.uri:
        url: http://127.0.0.1:8500/v1/operator/autopilot/health
        headers:
          X-Consul-Token: "{{ rollcall_operator_token.content | b64decode | trim }}"
        use_proxy: false
      register: rollcall_health
      until: >-
        rollcall_health.status == 200 and
        (rollcall_info.stdout | from_json).ID in rollcall_health.json.Servers | selectattr('Voter') | map(attribute='ID')
      retries: "{{ rollcall_health_attempts }}"
      delay: 2
      no_log: true
  rescue:
    - name: Show why the cluster is not healthy
      ansible.builtin.fail:
        msg: >-
          The cluster is not healthy, or this server has no vote. Run `rollcall doctor` on {{ inventory_hostname }}.
          {% if rollcall_health.json.Servers is defined -%}
          Unhealthy servers: {{ rollcall_health.json.Servers | rejectattr('Healthy') | map(attribute='Name') | join(', ') or 'none' }}.
          {%- else -%}
          {{ rollcall_health.msg }}
          {%- endif %}
