/** A section of a page that the code generates. PORTOLAN_UPDATE_CASES=1 rewrites it. */
import { readFileSync, writeFileSync } from 'node:fs'
import { expect } from 'vitest'

const section = /(?<=<!-- generated -->\n)[\s\S]*?(?=<!-- \/generated -->)/

export function expectGeneratedTable(
  page: string,
  head: readonly string[],
  rows: readonly (readonly string[])[],
): void {
  const table = [head, head.map(() => '---'), ...rows].map((cells) => `| ${cells.join(' | ')} |\n`).join('')
  const text = readFileSync(page, 'utf8')
  const wanted = `\n${table}\n`
  if (process.env.PORTOLAN_UPDATE_CASES === '1')
    writeFileSync(
      page,
      text.replace(section, () => wanted),
    )
  else expect(section.exec(text)?.[0]).toBe(wanted)
}
