/** Archives of clusters that ran real network plugins. Real connections confirmed each expected result. */
import { describe, expect, test } from 'vitest'
import { runWords } from './run-words'

const run = (recording: string, line: string) =>
  runWords([...line.split(' '), '-f', `test/recordings/plugins/${recording}.tgz`])

const healthy = [
  'aws-healthy',
  'calico-nftables-healthy',
  'calico-vxlan-healthy',
  'flannel-vxlan-healthy',
  'k3s-healthy',
]

describe.each(healthy)('%s', (recording) => {
  test.each(['check', 'explain default/kubernetes', 'explain shop/api'])('%s finds no problem', async (line) => {
    const { code, out } = await run(recording, line)
    expect(out).not.toMatch(/^(FAIL|WARN|UNKNOWN)/m)
    expect(code).toBe(0)
  })
})
