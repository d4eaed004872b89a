{{- $pod := include "kvarter.caller" (dict "context" . "group" "tasks" "command" (list "kvarter" "kubernetes" "test")) | fromYaml }}
{{- $hook := dict "helm.sh/hook" "test" "helm.sh/hook-delete-policy" "before-hook-creation" }}
# For `helm test`. It stays, since `--logs` reads it afterwards. It lacks the labels of other objects, by which Services select nodes.
apiVersion: v1
kind: Pod
{{ merge (dict "metadata" (dict "name" (printf "%s-test" (include "kvarter.name" .)) "annotations" $hook)) $pod | toYaml }}
