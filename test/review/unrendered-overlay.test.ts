import { cpSync, mkdirSync, readdirSync, rmSync } from 'node:fs'
import { expect, onTestFinished, test, vi } from 'vitest'
import { copyOfCase } from '../support/review-copy'

const inputs = '--flows ./flows.jsonl --from ./cluster.yaml'
const closing = `-n shop ${inputs} --deny febf6d34 --deny 548c4bc7 --allow usual`
const web = `apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec: {containers: [{name: web, image: web}]}
`
const defaultDeny = `apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: deny}
spec: {podSelector: {}}
`

/** The sample shop, whose cluster has no policies, with a repository in which two overlays share a base. */
function withOverlays() {
  const copy = copyOfCase('review', 'samples')
  const setResources = (overlay: string, resources: string) =>
    copy.write(`repo/${overlay}/kustomization.yaml`, `namespace: shop\nresources: [${resources}]\n`)
  copy.write('repo/base/web.yaml', web)
  copy.write('repo/base/kustomization.yaml', 'resources: [web.yaml]\n')
  for (const overlay of ['prod', 'staging']) setResources(overlay, '../base')
  mkdirSync(copy.path('repo/.git'))
  cpSync(copy.path('repo'), copy.path('before'), { recursive: true })
  return { ...copy, setResources }
}

test.each([
  ['./repo/prod', '../base, absent.yaml'],
  ['./repo/prod', '../absent'],
  ['./repo', '../base, absent.yaml'],
  ['./repo', '../absent'],
])('a review of %s edits no other overlay if prod has the resources %s', async (directory, resources) => {
  const { review, path, setResources } = withOverlays()
  setResources('prod', resources)
  expect(await review(`${directory} ${closing}`)).toMatchObject({
    code: 2,
    err: expect.stringContaining('no file was changed, because prod cannot be rendered'),
  })
  expect(readdirSync(path('repo/staging'))).toEqual(['kustomization.yaml'])
})

test('the policies of another overlay do not stand in for one that a change breaks', async () => {
  const { review, write, setResources } = withOverlays()
  write('repo/staging/deny.yaml', defaultDeny)
  setResources('staging', '../base, deny.yaml')
  setResources('prod', '../base, absent.yaml')
  expect((await review(`./repo/prod --base ./before/prod ${inputs}`)).policies).toEqual([])
})

test('without kubectl, the change that adds the first policy is unknown', async () => {
  const { review, write, setResources } = withOverlays()
  write('repo/prod/deny.yaml', defaultDeny)
  setResources('prod', '../base, deny.yaml')
  const command = `./repo/prod --base ./before/prod ${inputs}`
  expect((await review(command)).status).toBe('not-ready')
  vi.stubEnv('PATH', '')
  onTestFinished(() => void vi.unstubAllEnvs())
  const { status, items } = await review(command)
  expect(status).toBe('unknown')
  expect(JSON.stringify(items)).toContain('kubectl is not on the PATH')
})

test.each(['-A', '-n shop'])('with %s, policies that do not render are unknown, and not absent', async (scope) => {
  const { review, write, path } = withOverlays()
  rmSync(path('repo/staging'), { recursive: true })
  write('repo/base/deny.yaml', defaultDeny)
  write('repo/base/kustomization.yaml', 'resources: [web.yaml, deny.yaml]\n')
  const command = `./repo ${scope} ${inputs}`
  expect((await review(command)).code).toBe(1)
  vi.stubEnv('PATH', '')
  onTestFinished(() => void vi.unstubAllEnvs())
  expect(await review(command)).toMatchObject({ code: 3, status: 'unknown' })
})

test('a broken overlay without policies does not fail a review that leaves its namespace open', async () => {
  const { review, path, setResources } = withOverlays()
  rmSync(path('repo/staging'), { recursive: true })
  setResources('prod', '../base, absent.yaml')
  expect((await review(`./repo -A ${inputs}`)).code).toBe(0)
})
