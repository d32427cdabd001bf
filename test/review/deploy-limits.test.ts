/** Files that a review has passed, and that `policy apply` cannot deploy as they are asked for. */
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { runWords } from '../support/run-words'

function copyCase() {
  const root = mkdtempSync(join(tmpdir(), 'portolan-deploy-'))
  onTestFinished(() => rmSync(root, { recursive: true }))
  cpSync('test/review-files/deploy', root, { recursive: true })
  const path = (name: string): string => join(root, name)
  const policy = async (line: string) => {
    const words = line.split(' ').map((word) => (word.startsWith('./') ? path(word) : word))
    const { code, out, err } = await runWords(['policy', ...words])
    return { code, out, text: `${out}${err}`.replaceAll(/\s+/g, ' ') }
  }
  return { path, policy }
}

const onCalico = '-n shop --flows ./flows.jsonl --from ./calico.yaml --allow usual'

test('the apply of one namespace refuses a cluster-wide default deny that closes another', async () => {
  const { policy } = copyCase()
  await policy(`review ./wide ${onCalico}`)
  for (const flags of ['', ' --no-bridge']) {
    const { code, text } = await policy(`apply ./wide -n shop --dry-run --from ./calico.yaml -o wide${flags}`)
    expect(code).toBe(2)
    expect(text).toMatch(/mill\/saw → mill\/stock.*REFUSED.*mill/)
  }
})

test('--first leaves out a default deny of the Baseline tier', async () => {
  const { policy } = copyCase()
  await policy(`review ./baseline ${onCalico}`)
  expect((await policy('print ./baseline --first')).out).not.toContain('ClusterNetworkPolicy')
  expect((await policy('print ./baseline')).out).toContain('ClusterNetworkPolicy')
})

test('on EKS, no trial starts while its end would drop the egress of a pod', async () => {
  const { path, policy } = copyCase()
  await policy('review ./out -n shop --flows ./eks-flows.jsonl --from ./eks.yaml --direction ingress --allow usual')
  const trial = 'apply ./out --trial 7d --dry-run --from ./eks.yaml'
  const refused = await policy(trial)
  expect(refused.code).toBe(2)
  expect(refused.text).toMatch(/cut off shop\/web and shop\/db\. Upgrade the agent to 1\.4\.1/)

  const objects = readFileSync(path('eks.yaml'), 'utf8')
  writeFileSync(path('eks.yaml'), objects.replace(/(aws-network-policy-agent:v)[\d.]+/g, '$11.4.1'))
  expect((await policy(trial)).code).toBe(1)
})
