/** Runs PostgreSQL outside the cluster and stores its URL in the Secret `portolan/database`. */
import { startPostgres, type TestPostgres } from '../store/postgres'
import { hubIps } from './control-plane'
import { eventually } from './eventually'
import type { Lab } from './lab'

const relay = `net.createServer((client) => stream.pipeline(client, net.connect(process.argv[1]), client, () => {}))
  .listen(5432, () => console.log('ready'))`

export async function addPostgresSecret(lab: Lab): Promise<TestPostgres> {
  const postgres = await startPostgres(['fsync=off'])
  const { stdout } = lab.hub.spawn([process.execPath, '-e', relay, postgres.socket])
  await eventually('the relay to PostgreSQL', () => stdout().includes('ready'))
  await lab.addNamespace('portolan')
  await lab.api('POST', '/api/v1/namespaces/portolan/secrets', {
    metadata: { name: 'database' },
    stringData: { url: `postgres://postgres@${hubIps[0]}/postgres` },
  })
  return postgres
}
