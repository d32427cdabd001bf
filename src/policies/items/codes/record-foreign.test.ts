import { expect, test } from 'vitest'
import { createContext } from '#diagnosis/context/context'
import type { RecordOrigin } from '#flows/record-origin'
import { buildCluster } from '#objects/manifests/build-cluster'
import { parseManifestText } from '#objects/manifests/parse-text'
import { decisionsOfWorkspace } from '#policies/store/join-decisions'
import { foreignRecordItems } from './record-foreign'

const objects = `
{apiVersion: v1, kind: Pod, metadata: {namespace: shop, name: web, uid: live-web}, spec: {containers: [{name: c, image: x}]}}
---
{apiVersion: v1, kind: Service, metadata: {namespace: shop, name: web, uid: live-service}, spec: {ports: [{port: 80}]}}
`
const context = createContext({ cluster: buildCluster(parseManifestText(objects, 'live.yaml').value).value })
const pod = (uid: string | null, more = {}) => ({ namespace: 'shop', name: 'web', uid, isDead: false, ...more })

test.each<[string, Pick<RecordOrigin, 'pods'> & Partial<RecordOrigin>, number]>([
  ['other running pods', { pods: [pod('staging-web')] }, 1],
  ['the same pod', { pods: [pod('live-web'), pod('newer')] }, 0],
  ['a former pod that older objects still have', { pods: [pod('live-web', { isDead: true }), pod('newer')] }, 0],
  ['replaced pods and the same Service', { pods: [pod('replaced')], services: [{ uid: 'live-service' }] }, 0],
  ['pods without UIDs', { pods: [pod(null)] }, 0],
  ['only pods of a namespace that the objects leave out', { pods: [pod('other', { namespace: 'data' })] }, 0],
])('a record with %s', (_, given, count) => {
  const origin: RecordOrigin = { kind: 'broker', name: 'http://127.0.0.1:8090', services: [], ...given }
  expect(foreignRecordItems({ origin, context, decisions: decisionsOfWorkspace(new Map()) }, ['shop'])).toHaveLength(
    count,
  )
})
