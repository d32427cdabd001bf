# What a tenant grants to a provider at the edge of a VPC, and the policies of that link. Needs Kubernetes 1.31 or later; made of src/model by npm run cases.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: edgeservices.portolan.dev
spec:
  group: portolan.dev
  scope: Namespaced
  names:
    kind: EdgeService
    listKind: EdgeServiceList
    plural: edgeservices
    singular: edgeservice
    shortNames:
      - edgesvc
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources:
        status: {}
      additionalPrinterColumns:
        - name: Provider
          type: string
          jsonPath: .spec.providerRef.name
        - name: VPC
          type: string
          jsonPath: .spec.vpcRef.name
        - name: Policies
          type: string
          jsonPath: .status.conditions[?(@.type=="TrafficPolicyResolved")].reason
        - name: Age
          type: date
          jsonPath: .metadata.creationTimestamp
      schema:
        openAPIV3Schema:
          type: object
          description: What a tenant grants to a provider at the edge of a VPC, and the policies of that link.
          required:
            - spec
          properties:
            apiVersion:
              type: string
            kind:
              type: string
            metadata:
              type: object
            spec:
              type: object
              required:
                - providerRef
                - vpcRef
              properties:
                providerRef:
                  description: The provider that is granted.
                  type: object
                  required:
                    - name
                  properties:
                    name:
                      type: string
                      minLength: 1
                      maxLength: 253
                    namespace:
                      type: string
                      minLength: 1
                      maxLength: 63
                vpcRef:
                  description: The VPC of this namespace.
                  type: object
                  required:
                    - name
                  properties:
                    name:
                      type: string
                      minLength: 1
                      maxLength: 253
                capabilities:
                  type: array
                  maxItems: 16
                  x-kubernetes-list-type: set
                  items:
                    type: string
                    minLength: 1
                    maxLength: 63
                trafficPolicy:
                  description: Policies of this namespace; a direction without one has the built-in policy that denies all.
                  type: object
                  properties:
                    ingressPolicyRef:
                      type: object
                      required:
                        - name
                      properties:
                        name:
                          type: string
                          minLength: 1
                          maxLength: 253
                    egressPolicyRef:
                      type: object
                      required:
                        - name
                      properties:
                        name:
                          type: string
                          minLength: 1
                          maxLength: 253
            status:
              type: object
              properties:
                conditions:
                  type: array
                  maxItems: 16
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys:
                    - type
                  items:
                    type: object
                    required:
                      - type
                      - status
                      - lastTransitionTime
                      - reason
                      - message
                    properties:
                      type:
                        type: string
                        minLength: 1
                        maxLength: 316
                      status:
                        type: string
                        enum:
                          - 'True'
                          - 'False'
                          - Unknown
                      observedGeneration:
                        type: integer
                        format: int64
                        minimum: 0
                        maximum: 9007199254740991
                      lastTransitionTime:
                        type: string
                        format: date-time
                      reason:
                        type: string
                        minLength: 1
                        maxLength: 1024
                      message:
                        type: string
                        maxLength: 32768
