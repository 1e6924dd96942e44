{{- define "rollcall.name" -}}
{{ .Release.Name }}{{ if not (contains "rollcall" .Release.Name) }}-rollcall{{ end }}
{{- end }}

{{- define "rollcall.selector" -}}
app.kubernetes.io/name: rollcall
app.kubernetes.io/instance: {{ quote .Release.Name }}
{{- end }}

{{- define "rollcall.labels" -}}
{{ include "rollcall.selector" . }}
app.kubernetes.io/version: {{ quote .Chart.AppVersion }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end }}

{{- define "rollcall.metadata" -}}
name: {{ include "rollcall.name" . }}
namespace: {{ quote .Release.Namespace }}
labels: {{- include "rollcall.labels" . | nindent 2 }}
{{- end }}

{{- define "rollcall.dataFolder" -}}
{{ .Values.dataRoot }}/{{ .Release.Namespace }}/{{ .Release.Name }}
{{- end }}

{{/* The keys that both containers have. */}}
{{- define "rollcall.container" -}}
image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
imagePullPolicy: {{ .Values.image.pullPolicy }}
resources: {{- toYaml .Values.resources | nindent 2 }}
terminationMessagePolicy: FallbackToLogsOnError
{{- end }}

{{- define "rollcall.restrictions" -}}
allowPrivilegeEscalation: false
readOnlyRootFilesystem: true
capabilities: {drop: [ALL]}
{{- end }}
