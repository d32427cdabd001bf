/** Runs common commands on the samples, then saves the code that V8 compiled for them. bin/load-chunk.js loads it. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import loader from '../bin/load-chunk.js'
import { root } from './setup.mjs'

const { cacheDirectory, chunks, loadChunk } = loader
const policies = mkdtempSync(join(tmpdir(), 'portolan-code-cache-'))
process.on('exit', () => rmSync(policies, { recursive: true }))
const review = 'policy review DIR -n shop --flows samples/review/flows.jsonl --from samples/review/cluster.yaml'
/** `completion` loads every command, so it caches at least the code that runs when one starts. */
const commands = [
  '--help',
  'check --from samples/shop',
  'explain shop/web --from samples/shop',
  'path shop/client shop/svc/web --from samples/shop',
  'policy matrix --from samples/policies',
  review,
  `${review} --allow usual --deny febf6d34 --ask 548c4bc7`,
  review,
  'policy allow shop/backup shop/api:8080 DIR',
  'policy compile DIR',
  'completion bash',
]

// A variable such as PORTOLAN_BROKER must not make the build contact a server.
for (const name of Object.keys(process.env)) if (name.startsWith('PORTOLAN_')) delete process.env[name]
process.env.PORTOLAN_PROGRESS = '0'
process.env.KUBECONFIG = join(policies, 'no-kubeconfig')
// Each command adds its own listeners.
for (const emitter of [process, process.stdout, process.stderr]) emitter.setMaxListeners(0)
process.chdir(root)
rmSync(cacheDirectory, { recursive: true, force: true })
process.stdout.write = () => true
for (const command of commands) {
  process.argv.splice(2, process.argv.length, ...command.split(' ').map((word) => (word === 'DIR' ? policies : word)))
  chunks.delete('main.js')
  await loadChunk('./main.js').finished
  if (process.exitCode > 1) throw new Error(`portolan ${command} exited with status ${process.exitCode}`)
}
mkdirSync(cacheDirectory, { recursive: true })
for (const [name, { script }] of chunks) writeFileSync(join(cacheDirectory, `${name}.bin`), script.createCachedData())
process.exitCode = 0
