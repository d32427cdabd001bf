/** Serializes the reports about one name of a pod or a Service, until the transaction ends. */

import { arrayLiteral, type Session } from '../engines/engine'

/** Each name takes an entry of the server's lock table, which has 64 for each connection by default. */
export const namesAtOnce = 60

/** Every broker of a database must use the same seeds. */
const hashSeeds = { pod: 7, service: 8 } as const

/** Each name is `NAMESPACE/NAME`. All transactions lock in the same order, so they do not deadlock. */
export async function lockNames(session: Session, kind: 'pod' | 'service', names: readonly string[]): Promise<void> {
  await session.query({
    name: 'lock-names',
    text: 'select pg_advisory_xact_lock(hashtextextended(name, $2::int8)) from unnest($1::text[]) name',
    values: [arrayLiteral(names.map((name) => `${kind} ${name}`).sort()), hashSeeds[kind]],
  })
}
