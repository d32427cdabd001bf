/** Prepares a worker process to open many embedded databases. Vitest runs this before each test file. */
import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { dirname, join } from 'node:path'

if (process.env.PORTOLAN_TEST_TMPDIR !== undefined) process.env.TMPDIR = process.env.PORTOLAN_TEST_TMPDIR

// While PostgreSQL's WebAssembly module is alive, V8 shares its machine code with each embedded database.
if (!('compiledPglite' in globalThis)) {
  const path = join(dirname(createRequire(import.meta.url).resolve('@electric-sql/pglite')), 'pglite.wasm')
  Object.assign(globalThis, { compiledPglite: await WebAssembly.compile(readFileSync(path)) })
}
