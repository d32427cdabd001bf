/** Whether drafts include the declared dependencies. They do by default if there are no flows. */
import type { ReactNode } from 'react'
import { useServer } from '../api/use-server'
import { Checkbox } from '../parts/controls'
import { useUrl } from '../shell/use-url'

export function useDeclared(): 'true' | 'false' {
  const { hasFlows = false, hasObjects = false } = useServer().data ?? {}
  const given = useUrl().params.get('declared') ?? String(!hasFlows)
  return hasObjects && given === 'true' ? 'true' : 'false'
}

export function DeclaredCheckbox(): ReactNode {
  const { update } = useUrl()
  const isOn = useDeclared() === 'true'
  return (
    useServer().data?.hasObjects === true && (
      <Checkbox label="Declared dependencies" isOn={isOn} onChange={(value) => update({ declared: String(value) })} />
    )
  )
}
