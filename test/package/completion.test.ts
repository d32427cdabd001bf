/** The completion scripts in real zsh and fish. They list names by running the built program. */
import { execFileSync, spawnSync } from 'node:child_process'
import { describe, expect, test } from 'vitest'

const line = 'portolan explain --from samples/demo shop/ca'
const run = `'${process.execPath}' bin/portolan.js`
const shells = {
  // Outside a terminal zsh cannot complete, so this calls the function that lists the names, as bashcompinit does.
  zsh: [
    '-fc',
    `compdef() {}; portolan() { ${run} "$@" }; eval "$(portolan completion zsh)"
    setopt ksh_arrays; COMP_WORDS=(portolan); COMP_LINE='${line}'; _portolan_names services`,
  ],
  fish: ['-Nc', `function portolan; ${run} $argv; end; portolan completion fish | source; complete -C '${line}'`],
}

for (const [shell, args] of Object.entries(shells)) {
  const isInstalled = spawnSync(shell, ['--version']).status === 0
  describe.skipIf(!isInstalled)(isInstalled ? shell : `${shell} (skipped: ${shell} is not installed)`, () => {
    test('completes the names of Services', () => {
      const names = execFileSync(shell, args, { encoding: 'utf8' }).split('\n')
      expect(names).toEqual(expect.arrayContaining(['shop/cache', 'shop/catalog']))
    })
  })
}
