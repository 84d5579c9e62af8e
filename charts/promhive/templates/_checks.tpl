{{/* Checks that fail an upgrade before it changes anything. */}}

{{/*
Kubernetes starts new pods before it updates the existing one. If a single server became a hive of several nodes in one step, the empty pods would found
the hive, and answer queries and evaluate rules without its history.
*/}}
{{- define "promhive.checkHiveChange" -}}
{{- $name := include "promhive.fullname" . -}}
{{- $installed := lookup "apps/v1" "StatefulSet" .Release.Namespace $name -}}
{{- if and $installed .Values.server.persistentVolume.enabled -}}
{{- $wasHive := contains "--cluster.nats=" (toJson $installed.spec) -}}
{{- $isHive := or .Values.hive.enabled (hasKey (fromJson (include "promhive.userFlags" .Values.server)) "cluster.nats") -}}
{{- $grows := and (le (int $installed.spec.replicas) 1) (gt (int .Values.server.replicaCount) 1) -}}
{{- $isRollingOut := include "promhive.isRollingOut" $installed -}}
{{- if and $grows (or (not $wasHive) $isRollingOut) -}}
{{- fail (printf "%s-0 has the samples, so it must run as a hive before other pods start: upgrade with `--set hive.enabled=true,server.replicaCount=1 --wait` first, and then raise server.replicaCount" $name) -}}
{{- end -}}
{{- $getsZones := and .Values.hive.enabled (kindIs "invalid" .Values.hive.zoneAware) (not (contains "PROMHIVE_POD_ZONE" (toJson $installed.spec))) -}}
{{- if and $wasHive $getsZones -}}
{{- fail (printf "%s has ignored zones, and a node that is alone in its zone would get a copy of every shard: set hive.zoneAware to true if its pods are spread evenly over the zones, or to false" $name) -}}
{{- end -}}
{{- if and $wasHive (not $isHive) -}}
{{- fail (printf "%s is a hive, whose nodes cannot start alone: keep hive.enabled=true, which also works with server.replicaCount=1. If its volume has the data of a single server, delete the StatefulSet first" $name) -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/*
Checks that the receivers of a route and its children exist: (list $route $names). This mistake is easy to make, because Helm replaces the chart's list of
receivers but keeps its route. The Alertmanager reports all other mistakes.
*/}}
{{- define "promhive.checkReceivers" -}}
{{- $route := default dict (first .) -}}
{{- $names := toStrings (last .) -}}
{{- $receiver := toString (default "null" $route.receiver) -}}
{{- $hasVariables := contains "${" (print $receiver $names) -}}
{{- if not (or (eq $receiver "null") (has $receiver $names) $hasVariables) -}}
{{- fail (printf "alertmanager.config.route names the receiver %q, but alertmanager.config.receivers has only: %s" $receiver (join ", " $names)) -}}
{{- end -}}
{{- range $route.routes -}}
{{- include "promhive.checkReceivers" (list . $names) -}}
{{- end -}}
{{- end -}}

{{/* Finds the retention rules with which a pod would not start. */}}
{{- define "promhive.checkRetentionRules" -}}
{{- $flags := fromJson (include "promhive.userFlags" .Values.server) -}}
{{- if or (get $flags "objstore.config-file") (get $flags "objstore.config") -}}
{{- fail "server.retentionRules cannot be used with a bucket, which keeps all series for its own retention" -}}
{{- end -}}
{{- $ofFlags := default .Values.server.retention (get $flags "storage.tsdb.retention.time") -}}
{{- $general := toString (dig "storage" "tsdb" "retention" "time" $ofFlags (default dict .Values.extraConfig)) -}}
{{- $generalMs := int64 (include "promhive.milliseconds" $general) -}}
{{- range .Values.server.retentionRules.rules -}}
{{- if and (gt $generalMs 0) (gt (int64 (include "promhive.milliseconds" .time)) $generalMs) -}}
{{- fail (printf "server.retentionRules keeps series for %s, but a rule can only shorten the retention of %s: set server.retention=%s" .time $general .time) -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* The length of a duration such as 1d12h. */}}
{{- define "promhive.milliseconds" -}}
{{- $units := dict "ms" 1 "s" 1000 "m" 60000 "h" 3600000 "d" 86400000 "w" 604800000 "y" 31536000000 -}}
{{- $sum := 0 -}}
{{- range regexFindAll "[0-9]+(ms|[smhdwy])" . -1 -}}
{{- $sum = add $sum (mul (atoi (regexFind "[0-9]+" .)) (get $units (regexFind "[a-z]+" .))) -}}
{{- end -}}
{{- $sum -}}
{{- end -}}
