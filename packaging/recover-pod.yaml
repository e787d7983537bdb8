# A pod that mounts the volume of a stopped server, so that you can run `rollcall recover` on it.
# See docs/runbooks/loss-of-quorum.md#on-kubernetes. Use the same image as your servers.
apiVersion: v1
kind: Pod
metadata: { name: recover }
spec:
  securityContext:
    runAsNonRoot: true
    runAsUser: 100
    runAsGroup: 1000
    seccompProfile: { type: RuntimeDefault }
  containers:
    - name: recover
      image: rollcall:4.0.0
      args: [sleep, "3600"]
      securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }
      volumeMounts: [{ name: data, mountPath: /consul/data }]
  volumes: [{ name: data, persistentVolumeClaim: { claimName: data-rollcall-server-0 } }]
