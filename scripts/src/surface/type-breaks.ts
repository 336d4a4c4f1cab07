/**
 * Compares two versions of a declaration file, as TypeScript's checker resolves them.
 *
 * Assignability alone would not do. It accepts a removed optional property and a narrowed parameter of a method, and
 * rejects every class with private fields, and every function that takes a class which has gained a method.
 */
import { join } from 'node:path'
import { repositoryRoot } from '@etcd-ts/testkit'
import ts from 'typescript'

/** What programs do with values of a type. A type that they read may promise more; one that they supply may require less. */
type Use = 'read' | 'supply'

/** What would keep a program that compiles with `before` from compiling with `after`. */
export function typeBreaks(before: string, after: string): string[] {
  if (before === after) return []
  const texts = new Map([before, after].map((text, at) => [join(repositoryRoot, `${at}.d.ts`), text]))
  const options = { strict: true, lib: ['lib.esnext.d.ts'], types: ['node'] }
  const host = ts.createCompilerHost(options)
  host.readFile = (path) => texts.get(path) ?? ts.sys.readFile(path)
  host.getCurrentDirectory = () => repositoryRoot
  const program = ts.createProgram([...texts.keys()], options, host)
  const checker = program.getTypeChecker()
  const [old, now] = [...texts.keys()].map((path) => {
    const file = program.getSourceFile(path)!
    // A name that does not resolve would be compatible with everything.
    const errors = program.getSemanticDiagnostics(file)
    if (errors.length > 0) throw new Error(ts.formatDiagnostics(errors, host))
    return checker.getSymbolAtLocation(file)!
  })
  return [...new Set(new Comparison(checker).exports(old!, now!, ''))]
}

const NESTING_MAX = 3

class Comparison {
  readonly #expanding: (ts.Symbol | undefined)[] = []
  readonly #checker: ts.TypeChecker
  readonly #results: Record<Use, Map<ts.Type, Map<ts.Type, string[]>>> = {
    read: new Map(),
    supply: new Map(),
  }

  constructor(checker: ts.TypeChecker) {
    this.#checker = checker
  }

  exports(oldModule: ts.Symbol, newModule: ts.Symbol, prefix: string): string[] {
    const checker = this.#checker
    const { Alias, Module, Type, Value } = ts.SymbolFlags
    const resolved = (symbol: ts.Symbol) => (symbol.flags & Alias ? checker.getAliasedSymbol(symbol) : symbol)
    return checker.getExportsOfModule(oldModule).flatMap((exported) => {
      const path = prefix + exported.name
      const found = checker.tryGetMemberInModuleExports(exported.name, newModule)
      if (!found) return [`${path} is removed`]
      const [old, now] = [resolved(exported), resolved(found)]
      if (old.flags & Module) return this.exports(old, now, `${path}.`)
      if ([Type, Value].some((kind) => old.flags & kind && !(now.flags & kind))) return [`${path} is removed`]
      const declared = (use: Use) =>
        this.#types(checker.getDeclaredTypeOfSymbol(old), checker.getDeclaredTypeOfSymbol(now), use, path)
      return [
        ...modifierBreaks(old.valueDeclaration, now.valueDeclaration, path),
        ...(old.flags & Type ? typeArgumentBreaks(typeParametersOf(old), typeParametersOf(now), path) : []),
        ...(old.flags & Value ? this.#values(old, now, 'read', path) : []),
        // A program can do both with a type that it can name. Options exist to be supplied, and may accept more.
        ...(old.flags & Type ? declared('supply') : []),
        ...(old.flags & Type && !path.endsWith('Options') ? declared('read') : []),
      ]
    })
  }

  #values(old: ts.Symbol, now: ts.Symbol, use: Use, path: string): string[] {
    return this.#types(this.#checker.getTypeOfSymbol(old), this.#checker.getTypeOfSymbol(now), use, path)
  }

  #types(old: ts.Type, now: ts.Type, use: Use, path: string): string[] {
    if (old === now) return []
    if (!(old.flags & now.flags & (ts.TypeFlags.StructuredType | ts.TypeFlags.TypeParameter)))
      return this.#compare(old, now, use, path)
    const results = this.#results[use].get(old) ?? new Map<ts.Type, string[]>()
    this.#results[use].set(old, results)
    if (!results.has(now)) {
      results.set(now, []) // ends the recursion of a type that contains itself
      results.set(now, this.#compare(old, now, use, path))
    }
    return results.get(now)!
  }

  #compare(old: ts.Type, now: ts.Type, use: Use, path: string): string[] {
    const checker = this.#checker
    const changed = () => [`${path} has changed from ${this.#text(old)} to ${this.#text(now)}`]
    // `any` is assignable in both directions, which would hide every change from it.
    if (old.flags & ts.TypeFlags.Any)
      return use === 'supply' && now.flags & ts.TypeFlags.Unknown ? [] : changed()
    if (old.isUnion() || now.isUnion()) return this.#unions(old, now, use, path)
    if (old.isTypeParameter() && now.isTypeParameter()) {
      if (nameOf(old) !== nameOf(now) && positionOf(old) !== positionOf(now)) return changed()
      const bound = (type: ts.Type) => type.getConstraint() ?? checker.getUnknownType()
      return this.#types(bound(old), bound(now), 'supply', path)
    }
    const [source, target] = use === 'read' ? [now, old] : [old, now]
    if (!(old.flags & ts.TypeFlags.StructuredType && now.flags & ts.TypeFlags.StructuredType)) {
      // Conditional types and the like can only be compared as they are written.
      return this.#text(old) === this.#text(now) || checker.isTypeAssignableTo(source, target)
        ? []
        : changed()
    }
    if (isInstance(old) && isInstance(now)) {
      // Expanding the instances of a generic type might never end.
      const widensArray = checker.isArrayLikeType(source) && target.getSymbol()?.name === 'ReadonlyArray'
      if (widensArray || nameOf(old) === nameOf(now)) {
        const argumentsNow = checker.getTypeArguments(now)
        return [
          ...(widensArray ? [] : this.#types(old.target, now.target, use, path)),
          ...checker
            .getTypeArguments(old)
            .slice(0, old.target.typeParameters?.length)
            .flatMap((type, at) =>
              argumentsNow[at] ? this.#types(type, argumentsNow[at], use, path) : changed(),
            ),
        ]
      }
    }
    if (isForeign(old) || isForeign(now)) return checker.isTypeAssignableTo(source, target) ? [] : changed()
    // A generic method can return ever new types from one declaration. The compiler cuts that short in the same way.
    if (this.#expanding.filter((symbol) => symbol && symbol === old.getSymbol()).length >= NESTING_MAX)
      return []
    this.#expanding.push(old.getSymbol())
    const name = nameOf(old) === nameOf(now) ? nameOf(old) : undefined
    const breaks = this.#objects(old, now, hasFactory(old) && hasFactory(now) ? 'read' : use, name ?? path)
    this.#expanding.pop()
    return breaks
  }

  /** Each case that can occur must fit a case that is expected. A set of names, such as the kinds of findings, may grow. */
  #unions(old: ts.Type, now: ts.Type, use: Use, path: string): string[] {
    const [oldCases, newCases] = [casesOf(old), casesOf(now)]
    const isSetOfNames = oldCases.some((type) => this.#caseName(type) !== undefined)
    const isNewName = (name?: string) =>
      name !== undefined && oldCases.every((type) => this.#caseName(type) !== name)
    const closest = (attempts: string[][]) => attempts.reduce((a, b) => (b.length < a.length ? b : a))
    const fit = (type: ts.Type, others: ts.Type[], compare: (other: ts.Type) => string[]): string[] => {
      if (others.includes(type)) return []
      const namesakes = others.filter((other) => this.#text(other) === this.#text(type))
      if (namesakes.length > 0) return closest(namesakes.map(compare))
      if (others.some((other) => compare(other).length === 0)) return []
      return [`${path} ${use === 'read' ? 'can now be' : 'can no longer be'} ${this.#text(type)}`]
    }
    return use === 'supply'
      ? oldCases.flatMap((type) => fit(type, newCases, (other) => this.#types(type, other, use, path)))
      : newCases
          .filter((type) => !(isSetOfNames && isNewName(this.#caseName(type))))
          .flatMap((type) => fit(type, oldCases, (other) => this.#types(other, type, use, path)))
  }

  #caseName(type: ts.Type): string | undefined {
    const kind = type.getProperty('kind')
    const name = kind ? this.#checker.getTypeOfSymbol(kind) : type
    return name.isStringLiteral() ? name.value : undefined
  }

  #objects(old: ts.Type, now: ts.Type, use: Use, path: string): string[] {
    const checker = this.#checker
    const [before, after] = [propertiesOf(old), propertiesOf(now)]
    const breaks = [...before].flatMap(([name, property]) => {
      const found = after.get(name)
      const member = `${path}.${name}`
      if (!found) return [`${member} is removed`]
      return [
        ...modifierBreaks(property.valueDeclaration, found.valueDeclaration, member),
        ...(use === 'read' && isReadonly(found) && !isReadonly(property)
          ? [`${member} is now readonly`]
          : []),
        ...(use === 'supply' && this.#acceptsUndefined(property) && this.#acceptsUndefined(found) === false
          ? [`${member} can no longer be undefined`]
          : []),
        ...this.#values(property, found, use, member),
      ]
    })
    for (const [name, property] of use === 'supply' ? after : []) {
      if (isRequired(property) && !isRequired(before.get(name)))
        breaks.push(`${path}.${name} is now required`)
    }
    for (const { keyType, type } of checker.getIndexInfosOfType(old)) {
      const found = checker.getIndexInfosOfType(now).find((index) => index.keyType === keyType)
      breaks.push(...(found ? this.#types(type, found.type, use, `${path}[]`) : [`${path}[] is removed`]))
    }
    for (const kind of [ts.SignatureKind.Call, ts.SignatureKind.Construct]) {
      const overloadsOf = (type: ts.Type) =>
        checker.getSignaturesOfType(type, kind).filter(({ declaration }) => isPublic(declaration))
      for (const [at, signature] of overloadsOf(old).entries()) {
        const attempts = overloadsOf(now).map((overload) => this.#signatures(signature, overload, use, path))
        if (attempts.every(({ length }) => length > 0))
          breaks.push(...(attempts[at] ?? [`${path}() is removed`]))
      }
    }
    return breaks
  }

  /** Under `exactOptionalPropertyTypes`, only the written type counts. A property of a mapped type has none. */
  #acceptsUndefined({ valueDeclaration }: ts.Symbol): boolean | undefined {
    const node = (valueDeclaration as ts.PropertySignature | undefined)?.type
    const checker = this.#checker
    return node && checker.isTypeAssignableTo(checker.getUndefinedType(), checker.getTypeFromTypeNode(node))
  }

  #predicates(old: ts.Signature, now: ts.Signature, path: string): string[] {
    const [before, after] = [old, now].map((signature) =>
      this.#checker.getTypePredicateOfSignature(signature),
    )
    if (!before) return []
    if (before.kind !== after?.kind || (before.type && !after.type))
      return [`${path} no longer narrows its argument`]
    return before.type ? this.#types(before.type, after.type!, 'read', path) : []
  }

  #signatures(old: ts.Signature, now: ts.Signature, use: Use, path: string): string[] {
    const breaks = old.parameters.flatMap((parameter, at) => {
      const [found, name] = [now.parameters[at], `${path}(${parameter.name})`]
      return found
        ? this.#values(parameter, found, use === 'read' ? 'supply' : 'read', name)
        : [`${name} is removed`]
    })
    if (use === 'read') {
      const call = `${path}()`
      if (requiredArguments(now) > requiredArguments(old)) breaks.push(`${call} requires more arguments`)
      if (hasRest(old) && !hasRest(now)) breaks.push(`${call} takes fewer arguments`)
      // A call without type arguments infers them, so a function may become generic.
      if (old.typeParameters)
        breaks.push(
          ...typeArgumentBreaks(
            old.getDeclaration()?.typeParameters,
            now.getDeclaration()?.typeParameters,
            call,
          ),
        )
      breaks.push(
        ...modifierBreaks(old.declaration, now.declaration, call),
        ...this.#predicates(old, now, call),
      )
    }
    return [...breaks, ...this.#types(old.getReturnType(), now.getReturnType(), use, `${path}()`)]
  }

  #text(type: ts.Type): string {
    return withoutSuffixes(this.#checker.typeToString(type, undefined, ts.TypeFormatFlags.NoTruncation))
  }
}

/** Rollup numbers declarations that have the same name, and the checker numbers symbols. */
function withoutSuffixes(text: string): string {
  return text.replace(/[$@]\d+/g, '')
}

function nameOf(type: ts.Type): string | undefined {
  const name = type.getSymbol()?.name ?? ''
  return /^[A-Z]/.test(name) ? withoutSuffixes(name) : undefined
}

function positionOf(type: ts.TypeParameter): number | undefined {
  const declaration = type.getSymbol()?.declarations?.[0] as ts.TypeParameterDeclaration | undefined
  return declaration && (declaration.parent as ts.SignatureDeclaration).typeParameters?.indexOf(declaration)
}

function casesOf(type: ts.Type): ts.Type[] {
  return type.isUnion() ? type.types : [type]
}

/** Whether it is a generic class or interface with its arguments. */
function isInstance(type: ts.Type): type is ts.TypeReference {
  const { objectFlags, target } = type as ts.TypeReference
  return (objectFlags & ts.ObjectFlags.Reference) !== 0 && target !== type
}

/** Whether it is a class or interface of JavaScript, Node or a dependency. */
function isForeign(type: ts.Type): boolean {
  const file = type.getSymbol()?.declarations?.[0]?.getSourceFile()
  return nameOf(type) !== undefined && file?.fileName.includes('/node_modules/') === true
}

/** Programs get the instances of a class or of a protobuf message from the product, so these may gain fields. */
function hasFactory(type: ts.Type): boolean {
  return type.isClassOrInterface() && (type.symbol.flags & ts.SymbolFlags.Value) !== 0
}

function isPublic(declaration: ts.Declaration | undefined): boolean {
  return !hasModifier(declaration, ts.ModifierFlags.Private)
}

function hasModifier(declaration: ts.Declaration | undefined, flag: ts.ModifierFlags): boolean {
  return !!declaration && (ts.getCombinedModifierFlags(declaration) & flag) !== 0
}

function modifierBreaks(
  old: ts.Declaration | undefined,
  now: ts.Declaration | undefined,
  path: string,
): string[] {
  return Object.entries({ protected: ts.ModifierFlags.Protected, abstract: ts.ModifierFlags.Abstract })
    .filter(([, flag]) => hasModifier(now, flag) && !hasModifier(old, flag))
    .map(([name]) => `${path} is now ${name}`)
}

function isReadonly({ flags, valueDeclaration }: ts.Symbol): boolean {
  return flags & ts.SymbolFlags.Accessor
    ? !(flags & ts.SymbolFlags.SetAccessor)
    : hasModifier(valueDeclaration, ts.ModifierFlags.Readonly)
}

type TypeParameters = readonly ts.TypeParameterDeclaration[]

function typeParametersOf({ declarations = [] }: ts.Symbol): TypeParameters | undefined {
  return (declarations as ts.InterfaceDeclaration[]).find(({ typeParameters }) => typeParameters)
    ?.typeParameters
}

function typeArgumentBreaks(old: TypeParameters = [], now: TypeParameters = [], path: string): string[] {
  const required = (parameters: TypeParameters) => parameters.filter((parameter) => !parameter.default).length
  if (now.length < old.length) return [`${path} takes fewer type arguments`]
  return required(now) > required(old) ? [`${path} requires more type arguments`] : []
}

function hasRest({ declaration }: ts.Signature): boolean {
  return !!declaration && ts.hasRestParameter(declaration)
}

function isRequired(property: ts.Symbol | undefined): boolean {
  return property !== undefined && !(property.flags & ts.SymbolFlags.Optional)
}

function propertiesOf(type: ts.Type): Map<string, ts.Symbol> {
  const visible = type
    .getProperties()
    .filter(({ name, valueDeclaration }) => !name.startsWith('#') && isPublic(valueDeclaration))
  return new Map(visible.map((property) => [withoutSuffixes(property.name), property]))
}

function requiredArguments({ parameters }: ts.Signature): number {
  const declarations = parameters.map(
    ({ valueDeclaration }) => valueDeclaration as ts.ParameterDeclaration | undefined,
  )
  return declarations.filter((parameter) => !parameter?.questionToken && !parameter?.dotDotDotToken).length
}
