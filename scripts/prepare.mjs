/** Builds dist/ for `npm pack` and for an install from Git. An install inside a checkout does not run it. */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { buildProgram, installPackages, root } from './setup.mjs'

// npm passes its own flags down in the environment. They must not apply to the install of the build tools.
for (const flag of ['global', 'prefix', 'location', 'dry_run', 'json', 'omit']) delete process.env[`npm_config_${flag}`]

if (!existsSync(join(root, 'node_modules', 'tsdown'))) installPackages()
buildProgram()
