# `meridian up` as a team's shared cluster. docs/guide/deployment.md explains how to use it.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: meridian-data
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests: {storage: 1Gi}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: meridian
spec:
  # All regions run in one process, and only one process can open the data directory.
  replicas: 1
  strategy: {type: Recreate}
  selector:
    matchLabels: {app: meridian}
  template:
    metadata:
      labels: {app: meridian}
    spec:
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        # Kubernetes opens the key files to this group. Meridian accepts that if it equals runAsUser.
        fsGroup: 65532
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: meridian
          # Replace this with the image in your registry.
          image: localhost/meridian
          imagePullPolicy: IfNotPresent
          # Without --public, it refuses to start unless the seed file enforces authorization.
          args: [up, --data-dir=/data/cluster, --seed-file=/seed/seed.yaml]
          ports:
            - {name: http, containerPort: 4599}
          # /health would fail while a test has crashed a region, and cut off whoever could heal it.
          readinessProbe:
            httpGet: {path: /ready, port: http}
            periodSeconds: 2
          startupProbe:
            exec: {command: [/meridian, health, --live]}
            timeoutSeconds: 5
            periodSeconds: 2
            failureThreshold: 150
          livenessProbe:
            exec: {command: [/meridian, health, --live]}
            timeoutSeconds: 10
          resources:
            requests: {cpu: 100m, memory: 256Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: seed, mountPath: /seed, readOnly: true}
      volumes:
        - name: data
          persistentVolumeClaim: {claimName: meridian-data}
        - name: seed
          secret: {secretName: meridian-seed}
---
apiVersion: v1
kind: Service
metadata:
  name: meridian
spec:
  selector: {app: meridian}
  ports:
    - {name: http, port: 4599, targetPort: http}
