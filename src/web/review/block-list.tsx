/** The lines of a summary, which the terminal and Markdown show too. */
import { Fragment, type ReactNode } from 'react'
import { chainCommands } from '#base/shell-command'
import type { Block } from '#policies/words/layout'
import { CommandLine } from '../parts/command-line'
import { Folded } from '../parts/folded'

const maxLines = 6

export function BlockList({ blocks }: { readonly blocks: readonly Block[] }): ReactNode {
  const fields = blocks.flatMap((block, position) =>
    block.kind === 'field' || block.kind === 'commands' ? { block, position } : [],
  )
  return (
    <dl className="fact-list">
      {fields.map(({ block, position }) => (
        <Fragment key={position}>
          {block.label !== '' && <dt>{block.label}</dt>}
          <dd>
            {block.kind === 'field' ? (
              <>
                <Lines lines={block.lines} limit={maxLines} />
                {block.code && <pre>{block.code.join('\n')}</pre>}
              </>
            ) : (
              <>
                {block.intro}
                <Folded items={block.commands} limit={maxLines}>
                  {(shown, more) => (
                    <>
                      <CommandLine
                        command={chainCommands(block.commands)}
                        shown={chainCommands(more ? [...shown, '…'] : shown)}
                      />
                      {more}
                    </>
                  )}
                </Folded>
              </>
            )}
          </dd>
        </Fragment>
      ))}
    </dl>
  )
}

export function Lines({ lines, limit }: { readonly lines: readonly string[]; readonly limit: number }): ReactNode {
  return (
    <Folded items={[...new Set(lines)]} limit={limit}>
      {(shown, more) => (
        <>
          <ul>
            {shown.map((line) => (
              <li key={line}>{line}</li>
            ))}
          </ul>
          {more}
        </>
      )}
    </Folded>
  )
}
