/**
 * Completion scripts. They get the candidates from the program (complete.ts), and need no helper package.
 */
type Script = (program: string, verb: string) => string;

const bash: Script = (program, verb) => `# bash completion for ${program}

_${program}_complete() {
    local line=\${COMP_LINE:0:COMP_POINT} words=() cur tail answer directive candidate name width=0
    local -a candidates=()
    # Not COMP_WORDS, which splits flags at "=" and endpoints at ":".
    read -a words <<< "$line"
    [[ $line == *[^\\\\][[:space:]] ]] && words+=("")
    cur=\${words[\${#words[@]}-1]}
    # Bash replaces only the part of the word after its last ":" or "=".
    IFS= read tail <<< "\${2-$cur}"
    answer=$("\${words[0]}" ${verb} "\${words[@]:1}" 2>/dev/null) || return
    directive=\${answer##*:}
    COMPREPLY=()
    while IFS= read -r candidate; do
        name=\${candidate%%$'\\t'*}
        [[ -n $name && $name == "$cur"* ]] || continue
        candidates+=("$candidate")
        (( \${#name} > width )) && width=\${#name}
    done <<< "\${answer%:*}"
    for candidate in "\${candidates[@]}"; do
        name=\${candidate%%$'\\t'*}
        # A key can hold any text, which the shell must not run.
        name=\${name#"\${cur%"$tail"}"}
        [[ -n $name ]] && printf -v name %q "$name"
        # What is inserted has no description: a single candidate, and those of menu-complete (37) and insert-completions (42).
        if [[ \${#candidates[@]} -gt 1 && ! \${COMP_TYPE-} =~ ^(37|42)$ && $candidate == *$'\\t'* ]]; then
            printf -v name '%-*s  (%s)' "$width" "$name" "\${candidate#*$'\\t'}"
        fi
        COMPREPLY+=("$name")
    done
    (( directive & 2 )) && compopt -o nospace 2>/dev/null
    (( directive & 4 )) || compopt -o default 2>/dev/null
}

complete -F _${program}_complete ${program}
`;

const zsh: Script = (program, verb) => `#compdef ${program}
compdef _${program} ${program}

# zsh completion for ${program}

_${program}() {
    local answer directive candidate
    local -a candidates suffix
    answer=$("\${words[1]}" ${verb} "\${(@Q)words[2,CURRENT]}" 2>/dev/null) || return 1
    directive=\${answer##*:}
    (( directive & 2 )) && suffix=(-S '')
    for candidate in \${(f)"\${answer%:*}"}; do
        candidate=\${candidate//\\\\/\\\\\\\\}
        if [[ $candidate == *$'\\t'* ]]; then
            candidates+=("\${\${candidate%%$'\\t'*}//:/\\\\:}:\${candidate#*$'\\t'}")
        else
            candidates+=("\${candidate//:/\\\\:}")
        fi
    done
    if (( \${#candidates} > 0 )); then
        _describe '${program}' candidates "\${suffix[@]}"
    elif (( ! (directive & 4) )); then
        _files
    fi
}

# When loaded from fpath, the file itself is the first call.
if [[ \${funcstack[1]} == "_${program}" ]]; then
    _${program}
fi
`;

const fish: Script = (program, verb) => `# fish completion for ${program}

function __${program}_ask
    set -l words (commandline -opc)
    set -l answer ($words[1] ${verb} $words[2..-1] (commandline -ct | string unescape) 2>/dev/null)
    set -g __${program}_answer
    if test (count $answer) -gt 1
        set -g __${program}_answer $answer[1..-2]
    end
    # True if no files should be offered.
    contains -- "$answer[-1]" :4 :6
end

complete -c ${program} -e
complete -c ${program} -f -n '__${program}_ask' -a '$__${program}_answer'
complete -c ${program} -F -n 'not __${program}_ask' -a '$__${program}_answer'
`;

const powershell: Script = (program, verb) => `# powershell completion for ${program}

Register-ArgumentCompleter -Native -CommandName '${program}' -ScriptBlock {
    param($wordToComplete, $commandAst, $cursorPosition)
    $words = @($commandAst.CommandElements | ForEach-Object { $_.ToString() })
    $rest = @($words | Select-Object -Skip 1)
    if ($wordToComplete -eq '') { $rest += '""' }
    foreach ($line in @(& $words[0] ${verb} @rest 2>$null)) {
        if ($line -match '^:\\d+$') { continue }
        $name, $text = $line -split "\`t", 2
        if (-not $text) { $text = $name }
        $word = $name
        if ($name -notmatch '^[\\w/.:-]+$') {
            $word = "'" + [System.Management.Automation.Language.CodeGeneration]::EscapeSingleQuotedStringContent($name) + "'"
        }
        [System.Management.Automation.CompletionResult]::new($word, $name, 'ParameterValue', $text)
    }
}
`;

export const SCRIPTS: Readonly<Record<string, Script>> = { bash, zsh, fish, powershell };
