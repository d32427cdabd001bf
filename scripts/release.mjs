/** Sets up the checkout and builds the files of a release. */
import { existsSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import loader from '../bin/load-chunk.js'
import { buildProgram, installPackages, runShown } from './setup.mjs'

installPackages()
// The code cache is the last step of a build, and must match the Node.js that goes into the archive.
if (!existsSync(loader.cacheDirectory)) rmSync(join(loader.dist, 'main.js'), { force: true })
buildProgram()
const args = ['--import', 'tsx', 'scripts/release/build-release.ts', ...process.argv.slice(2)]
process.exitCode = runShown(process.execPath, args)
