/** The Event for an allowed call that fails at the start of each new pod. */
import { expect, test } from 'vitest'
import type { ReportedFlow } from '#wire/agent-report'
import type { WantedEvent } from '#wire/applied-record'
import { second } from '../store/fixtures'
import { call, policyOf, report, shopObjects, skipToNextReview, viaService, web, worker } from './closed-shop'
import { describeBroker } from './engines'
import { fixedFeed } from './fixed-feed'

const allowing = policyOf('data', 'postgres', { ingress: [{ ports: [{ port: 5432 }] }] })
const refusal = { peer: viaService.peer, service: viaService.service, decision: 'DROP', failure: 'refused' } as const

describeBroker({ objects: fixedFeed([...shopObjects, allowing]) }, (broker) => {
  const ago = (seconds: number): number => broker().clock.now() - seconds * second
  const refused = (ages: readonly number[], client: typeof worker): ReportedFlow[] =>
    ages.map((age) => call(client, ago(age), refusal))

  test('a call that is refused at the start of three pods gets an Event, unless one of them then succeeds', async () => {
    const replicas = [1, 2, 3].map((n) => ({
      ...worker,
      name: `worker-${n}`,
      uid: `uid-${n}`,
      address: `10.244.0.1${n}`,
    }))
    // Another client was refused shortly before, which does not show that the server was down.
    const ofRollout = [call(web, ago(600), viaService), ...refused([510], web)]
    const readEvents = async (flows: readonly ReportedFlow[]) => {
      await report(broker(), flows, replicas)
      skipToNextReview(broker(), 61)
      const { items } = await broker().send<{ items: WantedEvent[] }>('/api/v1/policy-events', {})
      return items.filter(({ message }) => message.includes('at the start'))
    }
    expect(await readEvents([...ofRollout, ...replicas.flatMap((pod, at) => refused([500 - at], pod))])).toMatchObject([
      {
        reason: 'AllowedConnectionFailing',
        object: { name: 'worker' },
        message: expect.stringContaining('retry the call'),
      },
    ])
    expect(await readEvents([call(replicas[0], ago(1), viaService), ...refused([2], replicas[1])])).toEqual([])
  })
})
