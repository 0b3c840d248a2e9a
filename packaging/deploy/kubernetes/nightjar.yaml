# A three-member cluster without TLS or authentication. Clients in the same namespace connect to http://nightjar:2379.
# Set the image before you apply this file. See docs/operating/deployment.md.
apiVersion: v1
kind: Service
metadata:
  name: nightjar
  labels:
    app.kubernetes.io/name: nightjar
spec:
  selector:
    app.kubernetes.io/name: nightjar
  ports:
    - name: client
      port: 2379
      targetPort: client
---
# Gives each member a DNS name that does not change with the IP address of its pod.
apiVersion: v1
kind: Service
metadata:
  name: nightjar-members
  labels:
    app.kubernetes.io/name: nightjar
spec:
  clusterIP: None
  publishNotReadyAddresses: true # members must resolve each other to become ready
  selector:
    app.kubernetes.io/name: nightjar
  ports:
    - name: client
      port: 2379
      targetPort: client
    - name: peer
      port: 2380
      targetPort: peer
    - name: metrics
      port: 2381
      targetPort: metrics
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: nightjar
  labels:
    app.kubernetes.io/name: nightjar
spec:
  serviceName: nightjar-members
  replicas: 3 # must match --initial-cluster; scaling does not change the Raft membership
  podManagementPolicy: Parallel # no member is ready until two are running
  minReadySeconds: 10
  selector:
    matchLabels:
      app.kubernetes.io/name: nightjar
  template:
    metadata:
      labels:
        app.kubernetes.io/name: nightjar
    spec:
      enableServiceLinks: false # the server would read variables such as NIGHTJAR_PORT as unknown settings
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 40 # 7 s of draining, 20 s of --backup-shutdown-timeout, and closing the store
      securityContext:
        runAsNonRoot: true
        runAsUser: 2379
        runAsGroup: 2379
        fsGroup: 2379
        fsGroupChangePolicy: OnRootMismatch # keeps the data files owner-only
        seccompProfile:
          type: RuntimeDefault
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution: # needs three nodes
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: nightjar
      containers:
        - name: nightjar
          image: nightjar:local
          command:
            - nightjar
            - --name=$(POD_NAME)
            - --data-dir=/var/lib/nightjar/data
            - --listen-client-urls=http://0.0.0.0:2379
            - --listen-peer-urls=http://0.0.0.0:2380
            - --listen-metrics-urls=http://0.0.0.0:2381
            - --advertise-client-urls=http://$(POD_NAME).$(DOMAIN):2379
            - --initial-advertise-peer-urls=http://$(POD_NAME).$(DOMAIN):2380
            - --initial-cluster=nightjar-0=http://nightjar-0.$(DOMAIN):2380,nightjar-1=http://nightjar-1.$(DOMAIN):2380,nightjar-2=http://nightjar-2.$(DOMAIN):2380
            - --auto-compaction-retention=1h
            # For a continuous backup, give the pods AWS credentials and add:
            # - --backup-url=s3://bucket/prefix
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            - name: DOMAIN
              value: nightjar-members.$(POD_NAMESPACE).svc
          envFrom:
            # Further NIGHTJAR_* settings. Unlike a change to this template, a change there does not restart any pod.
            - configMapRef:
                name: nightjar
                optional: true
          ports:
            - name: client
              containerPort: 2379
            - name: peer
              containerPort: 2380
            - name: metrics
              containerPort: 2381
          # Only readiness depends on the other members, because a restart does not restore a lost quorum.
          startupProbe:
            httpGet:
              path: /livez
              port: metrics
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 300 # ten minutes, to rebuild the index of a large store
          livenessProbe:
            httpGet:
              path: /livez
              port: metrics
            periodSeconds: 10
            timeoutSeconds: 10
            failureThreshold: 8
          readinessProbe:
            httpGet:
              path: /readyz
              port: metrics
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 3
          resources:
            requests:
              cpu: "1"
              memory: 1Gi
            limits: # no CPU limit, because throttling delays heartbeats
              memory: 1Gi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: data
              mountPath: /var/lib/nightjar
            - name: tmp
              mountPath: /tmp
      volumes:
        - name: tmp
          emptyDir: {}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 8Gi
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: nightjar
  labels:
    app.kubernetes.io/name: nightjar
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: nightjar
---
# Access to the client port or the peer port allows changing all data.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: nightjar
  labels:
    app.kubernetes.io/name: nightjar
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: nightjar
  policyTypes: [Ingress]
  ingress:
    - ports:
        - port: client
      from:
        - podSelector: {} # all pods of this namespace
    - ports:
        - port: peer
      from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: nightjar
    - ports:
        - port: metrics
