/** The review writes no rule that nothing needs. The input is a part of a real record. */
import { describe, expect, test } from 'vitest'
import { openRecording } from '../support/recorded-cases'

function openNamespace(namespace: string) {
  const recording = openRecording('views/replicas', namespace)
  recording.use({ objects: ['objects.yaml'] })
  return recording
}

describe('the ports of a headless Service', () => {
  const volume = 'storage/statefulset/seaweedfs-volume'

  test('are allowed between replicas, except one that only a scraper uses', async () => {
    const { allowEach, evaluate } = openNamespace('storage')
    await allowEach()
    const codes = []
    for (const port of [8080, 18080, 9327]) codes.push(await evaluate(volume, `${volume}:${port}`))
    expect(codes).toEqual([0, 0, 1])
    expect(await evaluate('monitoring/deployment/prometheus-server', `${volume}:9327`)).toBe(0)
  })

  test('include a scraped one if the record does not show who uses it', async () => {
    const { allowEach, evaluate, read, write } = openNamespace('storage')
    write('flows.jsonl', read('flows.jsonl').replaceAll(/^.*"port":9327.*\n/gm, ''))
    await allowEach()
    expect(await evaluate(volume, `${volume}:9327`)).toBe(0)
  })
})

test('a rule for any client replaces the rule for the nodes on that port', async () => {
  const { review, allowEach, evaluate, policyText } = openNamespace('analytics')
  expect((await review()).items.flatMap(({ evidence }) => evidence).join()).toContain('the nodes → analytics/api:8080')
  await allowEach()
  expect(policyText()).not.toContain('ipBlock')
  expect(await evaluate('192.168.77.11', 'analytics/deployment/api:8080')).toBe(0)
})
