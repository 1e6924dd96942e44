apiVersion: apps/v1
kind: DaemonSet
metadata: {{- include "rollcall.metadata" . | nindent 2 }}
spec:
  selector:
    matchLabels: {{- include "rollcall.selector" . | nindent 6 }}
  minReadySeconds: {{ .Values.minReadySeconds }}
  updateStrategy:
    rollingUpdate:
      maxUnavailable: {{ .Values.maxUnavailable }}
  template:
    metadata:
      labels: {{- include "rollcall.labels" . | nindent 8 }}
      annotations:
        # A change of the configuration replaces the pods.
        checksum/config: {{ include (print .Template.BasePath "/configmap.yaml") . | sha256sum }}
        kubectl.kubernetes.io/default-container: agent
        # An evicted agent could not see that its node is being removed.
        cluster-autoscaler.kubernetes.io/enable-ds-eviction: "false"
    spec:
      serviceAccountName: {{ include "rollcall.name" . }}
      # The agent must reach its servers also while the cluster's pod network or DNS is broken.
      hostNetwork: true
      dnsPolicy: Default
      # A Service named rollcall would otherwise set variables that begin with ROLLCALL_.
      enableServiceLinks: false
      {{- pick .Values "hostPID" "imagePullSecrets" "nodeSelector" "priorityClassName" "tolerations" | toYaml | nindent 6 }}
      securityContext: {{- toYaml .Values.podSecurityContext | nindent 8 }}
      initContainers:
        # The kubelet creates the data folder for root. As its owner, root needs no capability to share it with the agent's group.
        - name: data-folder
          {{- include "rollcall.container" . | nindent 10 }}
          command: [sh, -c, 'chgrp "$(id -g)" /var/lib/rollcall && chmod 770 /var/lib/rollcall']
          securityContext:
            runAsUser: 0
            runAsNonRoot: false
            {{- include "rollcall.restrictions" . | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/rollcall}
      containers:
        - name: agent
          {{- include "rollcall.container" . | nindent 10 }}
          args:
            - agent
            - --enroll-token-file=/etc/rollcall-secret/join-token
            - --node=$(NODE_NAME)
            - --http-port={{ .Values.httpPort }}
            - --data-dir=/var/lib/rollcall
            - --config=/etc/rollcall.d
          env:
            - {name: NODE_NAME, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
            - {name: ROLLCALL_HOST_ROOT, value: /host}
            - {name: ROLLCALL_HTTP_ADDR, value: "127.0.0.1:{{ .Values.httpPort }}"}
            {{- with .Values.extraEnv }}{{ toYaml . | nindent 12 }}{{ end }}
          # The agent opens this port once it is enrolled and has accepted its configuration, even if no server answers.
          readinessProbe:
            tcpSocket: {host: 127.0.0.1, port: {{ .Values.httpPort }}}
            periodSeconds: 5
          securityContext: {{- include "rollcall.restrictions" . | nindent 12 }}
          volumeMounts:
            - {name: host, mountPath: /host, readOnly: true, mountPropagation: HostToContainer}
            - {name: data, mountPath: /var/lib/rollcall}
            - {name: config, mountPath: /etc/rollcall.d, readOnly: true}
            - {name: secret, mountPath: /etc/rollcall-secret, readOnly: true}
            - {name: tmp, mountPath: /tmp}
            {{- with .Values.extraVolumeMounts }}{{ toYaml . | nindent 12 }}{{ end }}
      volumes:
        - name: host
          hostPath: {path: /}
        - name: data
          hostPath:
            path: {{ include "rollcall.dataFolder" . }}
            type: DirectoryOrCreate
        - name: config
          configMap:
            name: {{ include "rollcall.name" . }}
        - name: secret
          secret:
            secretName: {{ .Values.existingSecret | default (include "rollcall.name" .) }}
            items: [{key: join-token, path: join-token}]
        - name: tmp
          emptyDir: {medium: Memory, sizeLimit: 16Mi}
        {{- with .Values.extraVolumes }}{{ toYaml . | nindent 8 }}{{ end }}
