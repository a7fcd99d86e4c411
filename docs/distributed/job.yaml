apiVersion: v1
kind: Service
metadata:
  name: search
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { job-name: search }
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: search
spec:
  podSelector:
    matchLabels: { job-name: search }
  ingress:
    - from:
        - podSelector:
            matchLabels: { job-name: search }
---
apiVersion: batch/v1
kind: Job
metadata:
  name: search
spec:
  completionMode: Indexed
  completions: 4
  parallelism: 4
  backoffLimitPerIndex: 0
  template:
    spec:
      subdomain: search
      restartPolicy: Never
      containers:
        - name: verify
          image: registry.example.org/mpcal-build:1
          workingDir: /scratch
          command: [sh, -c]
          args:
            - >-
              printf 'search-%s.search:7400\n' 0 1 2 3 > hosts.txt &&
              exec mpcal-build verify --hosts hosts.txt --process "$JOB_COMPLETION_INDEX"
              --connect-timeout 10min /model/MC.tla
          volumeMounts:
            - { name: model, mountPath: /model }
            - { name: scratch, mountPath: /scratch }
      volumes:
        - { name: model, configMap: { name: model } }
        - { name: scratch, emptyDir: {} }
