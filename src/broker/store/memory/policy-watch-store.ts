/** What the broker has seen while it watched the applied policies. Neither the flows nor the objects show it later. */

import type { Session } from '#broker/store/engines/engine'
import { arrayLiteral } from '#broker/store/engines/engine'
import type { Breach, TrialEnd } from '#flows/breach'
import { keyOfBreach } from '#flows/breach'
import type { Instant } from '#flows/instant'
import { microsPerSecond } from '#flows/instant'
import { jsonText } from '../name-sets'

export type PolicyWatchStore = {
  /** Takes the running trials as `NAMESPACE/TRIAL`, once for each namespace with one of their policies. It marks all others as ended. */
  readonly putTrials: (trials: readonly string[], now: Instant) => Promise<void>
  readonly trialEnds: () => Promise<readonly TrialEnd[]>
  readonly putBreaches: (breaches: readonly Breach[]) => Promise<void>
  /** The latest first. */
  readonly breaches: () => Promise<readonly Breach[]>
}

export const policyWatchMigration = [
  'create table trial_ends (trial text collate "C" primary key, ended_micros bigint)',
  'create table breaches (key text collate "C" primary key, until_micros bigint not null, breach jsonb not null)',
]

/** The breaches of one connection cannot displace those of the others. */
const maxBreaches = { ofConnection: 20, ofCluster: 2000 }
const trialMemoryMicros = 1000 * 86_400 * microsPerSecond

export function createPolicyWatchStore(session: Session): PolicyWatchStore {
  return {
    async putTrials(trials, now) {
      await session.query({
        text: `with ended as (
            update trial_ends set ended_micros = $2::int8 where ended_micros is null and trial <> all($1::text[])
          ), forgotten as (
            delete from trial_ends where ended_micros < $2::int8 - ${trialMemoryMicros} and trial <> all($1::text[])
          ) insert into trial_ends select distinct unnest($1::text[]), null::int8 order by 1
          on conflict (trial) do update set ended_micros = null where trial_ends.ended_micros is not null`,
        values: [arrayLiteral(trials), now],
      })
    },
    async trialEnds() {
      const text = `select split_part(trial, '/', 1) as namespace, max(ended_micros) as time from trial_ends
        where ended_micros is not null group by 1 order by 1`
      return (await session.query<TrialEnd>({ text })).rows
    },
    async putBreaches(breaches) {
      if (breaches.length === 0) return
      await session.query({
        text: `insert into breaches select key, (value ->> 'until')::int8, value from jsonb_each($1::jsonb) order by 1
          on conflict (key) do update set until_micros = excluded.until_micros, breach = excluded.breach
          where excluded.until_micros > breaches.until_micros`,
        values: [jsonText(Object.fromEntries(breaches.map((breach) => [keyOfBreach(breach), breach])))],
      })
      await session.query({
        text: `delete from breaches where key not in (
          select key from (
            select key, until_micros, row_number() over (partition by breach ->> 'id' order by until_micros desc) as place from breaches
          ) ranked where place <= ${maxBreaches.ofConnection} order by place, until_micros desc limit ${maxBreaches.ofCluster})`,
      })
    },
    async breaches() {
      const text = 'select json_agg(breach order by until_micros desc, key)::text as list from breaches'
      return JSON.parse((await session.query<{ list: string | null }>({ text })).rows[0]?.list ?? '[]')
    },
  }
}
