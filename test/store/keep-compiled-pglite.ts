/**
 * Keeps PostgreSQL's WebAssembly module alive for a whole test file. V8 then shares its machine code with each embedded
 * database that the file opens, which saves a third of the CPU time of every start after the first.
 */
import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { dirname, join } from 'node:path'

const path = join(dirname(createRequire(import.meta.url).resolve('@electric-sql/pglite')), 'pglite.wasm')
Object.assign(globalThis, { compiledPglite: await WebAssembly.compile(readFileSync(path)) })
