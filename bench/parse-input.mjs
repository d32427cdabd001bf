/** Only parses the input of a command, as the floor of its time: `node parse-input.mjs PATH...`. */
import { readdirSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { loadAll } from 'js-yaml'

function parseFile(path) {
  if (path.endsWith('.yaml')) loadAll(readFileSync(path, 'utf8'))
  if (path.endsWith('.json')) JSON.parse(readFileSync(path, 'utf8'))
  if (path.endsWith('.jsonl'))
    for (const line of readFileSync(path, 'utf8').split('\n')) if (line !== '') JSON.parse(line)
}

for (const path of process.argv.slice(2)) {
  if (!statSync(path).isDirectory()) parseFile(path)
  else for (const name of readdirSync(path, { recursive: true })) parseFile(join(path, name))
}
