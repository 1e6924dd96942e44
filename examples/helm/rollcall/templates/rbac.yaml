{{- $role := printf "%s:%s" (include "rollcall.name" .) .Release.Namespace -}}
apiVersion: v1
kind: ServiceAccount
metadata: {{- include "rollcall.metadata" . | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $role }}
  labels: {{- include "rollcall.labels" . | nindent 4 }}
rules:
  # Each agent watches its own Node, to tell a removal from a failure.
  - {apiGroups: [""], resources: [nodes], verbs: [list, watch]}
  {{- if .Values.clusterCheck.enabled }}
  - {apiGroups: [""], resources: [pods, events], verbs: [list]}
  - {apiGroups: [apps], resources: [deployments, statefulsets, daemonsets], verbs: [list]}
  - {apiGroups: [batch], resources: [cronjobs, jobs], verbs: [list]}
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ $role }}
  labels: {{- include "rollcall.labels" . | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: {{ $role }}
subjects:
  - kind: ServiceAccount
    name: {{ include "rollcall.name" . }}
    namespace: {{ quote .Release.Namespace }}
