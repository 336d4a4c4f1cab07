/** Follows an expression in the sources to the literals that it can stand for. */
import ts from 'typescript'

/** Stands for a part of a text that is known only at run time. */
export const VARIABLE = '{}'

export class Values {
  readonly calls: ts.CallExpression[] = []
  readonly #callsByName = new Map<string | undefined, ts.CallExpression[]>()
  readonly #checker: ts.TypeChecker
  /** The expressions that are being followed, because a recursive function passes its parameter to itself. */
  readonly #open = new Set<ts.Expression>()

  /** @param paths the sources; imports of other files stay unresolved */
  constructor(paths: readonly string[]) {
    const program = ts.createProgram(paths, {
      noLib: true,
      noResolve: true,
      module: ts.ModuleKind.Preserve,
    })
    this.#checker = program.getTypeChecker()
    const visit = (node: ts.Node): void => {
      if (ts.isCallExpression(node)) this.calls.push(node)
      node.forEachChild(visit)
    }
    program.getSourceFiles().forEach(visit)
    for (const call of this.calls) {
      const name = nameOf(call.expression)?.text
      if (this.#callsByName.get(name)?.push(call) === undefined) this.#callsByName.set(name, [call])
    }
  }

  textsOf(expression: ts.Expression): string[] {
    const texts = this.#follow(expression, (source) => {
      if (ts.isStringLiteralLike(source)) return [source.text]
      if (ts.isBinaryExpression(source) && source.operatorToken.kind === ts.SyntaxKind.PlusToken)
        return joined(this.textsOf(source.left), this.textsOf(source.right))
      if (!ts.isTemplateExpression(source)) return [VARIABLE]
      return source.templateSpans.reduce(
        (starts, span) => joined(joined(starts, this.#partsOf(span.expression)), [span.literal.text]),
        [source.head.text],
      )
    })
    return [...new Set(texts)]
  }

  /** A function within a template formats a value, and how it does that is no part of the message. */
  #partsOf(expression: ts.Expression): string[] {
    return ts.isCallExpression(expression) ? [VARIABLE] : this.textsOf(expression)
  }

  /** Calls `use` for each expression from which the value of `expression` can come. */
  #follow<Result>(expression: ts.Expression, use: (source: ts.Expression) => Result[]): Result[] {
    if (this.#open.has(expression)) return []
    this.#open.add(expression)
    const sources = this.#sourcesOf(expression)
    const results =
      sources.length === 0 ? use(expression) : sources.flatMap((each) => this.#follow(each, use))
    this.#open.delete(expression)
    return results
  }

  /** One step back. Empty for a literal, and for what cannot be followed. */
  #sourcesOf(node: ts.Expression): readonly ts.Expression[] {
    if (ts.isParenthesizedExpression(node) || ts.isAsExpression(node) || ts.isSatisfiesExpression(node))
      return [node.expression]
    if (ts.isConditionalExpression(node)) return [node.whenTrue, node.whenFalse]
    if (ts.isPropertyAccessExpression(node)) return this.#propertiesOf(node.expression, node.name.text)
    if (ts.isElementAccessExpression(node)) return this.#propertiesOf(node.expression)
    if (ts.isBinaryExpression(node) && node.operatorToken.kind === ts.SyntaxKind.QuestionQuestionToken)
      return [node.left, node.right]
    if (ts.isCallExpression(node)) return this.#resultsOf(node.expression)
    const declaration = ts.isIdentifier(node) ? this.#declarationOf(node) : undefined
    if (declaration === undefined) return []
    if (!ts.isBindingElement(declaration)) return this.#assignedTo(declaration)
    const name = (declaration.propertyName ?? declaration.name).getText()
    return this.#assignedTo(declaration.parent.parent).flatMap((object) => this.#propertiesOf(object, name))
  }

  /** What a declared function returns, for any arguments. */
  #resultsOf(callee: ts.Expression): ts.Expression[] {
    const declaration = ts.isIdentifier(callee) ? this.#declarationOf(callee) : undefined
    const results: ts.Expression[] = []
    const visit = (node: ts.Node): void => {
      if (ts.isReturnStatement(node) && node.expression) results.push(node.expression)
      else if (!ts.isFunctionLike(node)) node.forEachChild(visit)
    }
    if (declaration && ts.isFunctionDeclaration(declaration)) declaration.forEachChild(visit)
    return results
  }

  /** The value of a constant, or the arguments for a parameter. */
  #assignedTo(declaration: ts.Declaration): ts.Expression[] {
    if (ts.isVariableDeclaration(declaration)) {
      const isConstant = (declaration.parent.flags & ts.NodeFlags.Const) !== 0
      return isConstant && declaration.initializer ? [declaration.initializer] : []
    }
    if (!ts.isParameter(declaration)) return []
    const { parent, initializer } = declaration
    const name = ts.getNameOfDeclaration(parent)
    if (name === undefined) return []
    const position = parent.parameters.indexOf(declaration)
    return (this.#callsByName.get(name.getText()) ?? [])
      .filter((call) => this.#declarationOf(nameOf(call.expression)!) === name.parent)
      .flatMap((call) => call.arguments[position] ?? initializer ?? [])
  }

  /** @param name undefined for all properties */
  #propertiesOf(object: ts.Expression, name?: string): ts.Expression[] {
    return this.#follow(object, (source) =>
      (ts.isObjectLiteralExpression(source) ? [...source.properties] : []).flatMap((property) => {
        if (name !== undefined && property.name?.getText() !== name) return []
        if (ts.isShorthandPropertyAssignment(property)) return property.name
        return ts.isPropertyAssignment(property) ? property.initializer : []
      }),
    )
  }

  #declarationOf(name: ts.MemberName): ts.Declaration | undefined {
    const checker = this.#checker
    const symbol = ts.isShorthandPropertyAssignment(name.parent)
      ? checker.getShorthandAssignmentValueSymbol(name.parent)
      : checker.getSymbolAtLocation(name)
    const isImported = symbol !== undefined && (symbol.flags & ts.SymbolFlags.Alias) !== 0
    return (isImported ? checker.getAliasedSymbol(symbol) : symbol)?.valueDeclaration
  }
}

/** The name of the function or method that is called. */
export function nameOf(callee: ts.Expression): ts.MemberName | undefined {
  return ts.isPropertyAccessExpression(callee) ? callee.name : ts.isIdentifier(callee) ? callee : undefined
}

function joined(starts: readonly string[], ends: readonly string[]): string[] {
  return starts.flatMap((start) => ends.map((end) => start + end))
}
