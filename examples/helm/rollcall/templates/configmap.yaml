{{- if kindIs "slice" .Values.checks }}
{{- fail "checks must be a map from ids to checks, such as {ssh: {tcp: \"127.0.0.1:22\", interval: 30s}}." }}
{{- end }}
{{- $checks := list }}
{{- range $id, $check := .Values.checks }}
{{- if $check }}
{{- $checks = append $checks (set (deepCopy $check) "id" $id) }}
{{- end }}
{{- end }}
{{- if .Values.clusterCheck.enabled }}
{{- /* The agent would refuse these patterns too, but only after Helm has replaced its pod. */}}
{{- $part := "[a-z0-9*][a-z0-9.*-]*" }}
{{- $syntax := printf "^(([a-z0-9]+/)?%s/)?%s$" $part $part }}
{{- $wrongKind := "^(deploy|sts|ds|cj|rs|po|(deployment|statefulset|daemonset|cronjob|job|pod)s)/.*/" }}
{{- range append (.Values.clusterCheck.exclude | default list) .Values.clusterCheck.pattern }}
{{- if not (and (regexMatch $syntax .) (regexMatch "[*/]" .) (not (regexMatch $wrongKind .))) }}
{{- fail (printf "clusterCheck has the pattern %q, which must be NAMESPACE/NAME in lower case, such as \"kube-system/*\". The full name of a kind may come first, as in \"cronjob/shop/*\"." .) }}
{{- end }}
{{- end }}
{{- /* The check has waiting times of its own, to which a start period would add. */}}
{{- $defaults := dict "id" "kubernetes" "kubernetes" .Values.clusterCheck.pattern "once_per_site" true "start_period" "0s" }}
{{- $checks = append $checks (merge (omit .Values.clusterCheck "enabled" "pattern") $defaults) }}
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata: {{- include "rollcall.metadata" . | nindent 2 }}
data:
  chart.yaml: |
    kubernetes_node: ${env:NODE_NAME}
    checks: {{- toYaml $checks | nindent 6 }}
  {{- with .Values.config }}
  config.yaml: | {{- toYaml . | nindent 4 }}
  {{- end }}
