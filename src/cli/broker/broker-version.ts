/** Refuses a broker that is older than this CLI supports, so that no reader needs a fallback. */

import { satisfies } from 'semver'
import Type, { type Static, type TSchema } from 'typebox'
import { Failure } from '#base/failure'
import { nameOfBroker } from './discover-broker'

/** Raise this when the CLI starts to depend on a new route or field. */
const oldestSupported = '0.13.0'

const Version = Type.Object({ broker: Type.String() })

type JsonClient = {
  readonly url: string
  readonly getJson: <Schema extends TSchema>(path: string, schema: Schema) => Promise<Static<Schema>>
}

export async function requireSupportedBroker({ url, getJson }: JsonClient): Promise<void> {
  const response = await getJson('/version', Version).catch((error: unknown) => {
    // The request that follows reports a wrong token or a foreign server, with its own path.
    if (!(error instanceof Failure && error.code === 'broker.refused')) throw error
  })
  const version = response?.broker ?? ''
  if (satisfies(version, `<${oldestSupported}`))
    throw new Failure(
      'broker.refused',
      `the broker at ${nameOfBroker(url)} has version ${version}, and this CLI needs ${oldestSupported} or later; upgrade the broker`,
    )
}
