import { expect, test } from 'vitest'
import {
  coreDns,
  deployment,
  object,
  platform,
  regularCalls,
  till,
  withScratch,
} from '../../../../test/support/cilium-shop'

const Corefile =
  '.:53 {\n kubernetes cluster.local {\n  pods verified\n }\n autopath @kubernetes\n forward . /etc/resolv.conf\n}\n'

test('a rule for a name that autopath defeats is an item, until the user accepts it', async () => {
  const { run } = withScratch({
    'cluster.yaml': [
      ...platform(),
      object('v1', 'ConfigMap', 'kube-system/coredns', { data: { Corefile } }),
      ...deployment(till, { env: { MAIL_URL: 'https://mail.example.net' } }),
    ],
    'flows.jsonl': regularCalls(till, coreDns),
  })
  const review = (flags: string) =>
    run(`policy review @policies -n store --flows @flows.jsonl --from @cluster.yaml ${flags}`)
  const { code, text } = await review('--allow all')
  expect([code, text]).toEqual([3, expect.stringContaining('under mail.example.net.store.svc.cluster.local')])
  const [, id] = /autopath.*?--allow (\w{8})/.exec(text)
  expect((await review(`--allow ${id}`)).text).not.toContain('never matches')
})
