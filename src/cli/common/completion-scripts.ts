/**
 * Completion scripts. They get the candidates from the program (complete.ts), and need no helper package.
 */
type Script = (program: string, verb: string) => string;

const bash: Script = (program, verb) => `# bash completion for ${program}

# Splits a line as bash would, but runs nothing in it. Sets "words", and "quote" to a quote that is still open.
# COMP_WORDS would not do, since it splits flags at "=" and endpoints at ":".
_${program}_split() {
    local i char word= begun=
    words=() quote=
    for (( i = 0; i < \${#1}; i++ )); do
        char=\${1:i:1}
        if [[ -z $quote && $char == [[:space:]] ]]; then
            [[ -n $begun ]] && words+=("$word")
            word= begun=
            continue
        elif [[ $char == '\\' && ( -z $quote || $quote\${1:i+1:1} == '"'[\\\\\\"\\$\\\`] ) ]]; then
            i=$(( i + 1 ))
            word+=\${1:i:1}
        elif [[ $char == "$quote" ]]; then
            quote=
        elif [[ -z $quote && $char == [\\"\\'] ]]; then
            quote=$char
        elif [[ -z $begun && \${1:i:2} == '~/' ]]; then
            word=$HOME
        else
            word+=$char
        fi
        begun=1
    done
    words+=("$word")
}

# A key can hold any text, which the shell must not run. Escapes "name" for the place after "quote".
_${program}_escape() {
    local char escaped
    case $quote in
        '') printf -v name %q "$name"; return ;;
        \\') escaped="'\\\\''"; name=\${name//\\'/"$escaped"} ;;
        *)  for char in '\\' '"' '$' '\`'; do escaped=\\\\$char; name=\${name//"$char"/"$escaped"}; done
            escaped='"\\!"'; name=\${name//!/"$escaped"} ;;
    esac
    # Readline takes a quote at either end for the opening or the closing one.
    [[ $name == "$quote"* ]] && name=$quote$name
    [[ $name == *"$quote" ]] && name+=$quote
}

_${program}_complete() {
    local line=\${COMP_LINE:0:COMP_POINT} quote cur kept= answer directive candidate name width=0
    local -a words candidates=()
    # Bash replaces only the part of the word after an open quote, or after its last ":" or "=".
    if [[ $# -gt 1 && $line == *"$2" ]]; then
        _${program}_split "\${line%"$2"}"
        kept=\${words[\${#words[@]}-1]}
    fi
    _${program}_split "$line"
    cur=\${words[\${#words[@]}-1]}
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
        name=\${name#"$kept"}
        [[ -n $name ]] && _${program}_escape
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
    local -a candidates suffix before
    before=("\${(@Q)\${(@)words[1,CURRENT-1]/#\\~\\//\${(q)HOME}/}}")
    # A quote that is still open has to be closed before it can be removed.
    local cur=$compstate[quote]$PREFIX$compstate[quote]
    answer=$("\${before[1]}" ${verb} "\${(@)before[2,-1]}" "\${(Q)cur}" 2>/dev/null) || return 1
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
    set -l words (commandline -opc | string replace -r '^~/' $HOME/)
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
    $elements = @($commandAst.CommandElements | Where-Object { $_.Extent.StartOffset -lt $cursorPosition })
    $words = @($elements | ForEach-Object {
        if ($_.StringConstantType -eq 'BareWord' -and $_.Value -match '^~[/\\\\]') { $HOME + $_.Value.Substring(1) }
        elseif ($null -ne $_.StringConstantType) { $_.Value }
        else { $_.ToString() }
    })
    if ($elements[-1].Extent.EndOffset -lt $cursorPosition) { $words += '' }
    $rest = @($words | Select-Object -Skip 1)
    # Before 7.3, PowerShell drops an empty argument of a program.
    if ($PSNativeCommandArgumentPassing -in $null, 'Legacy') { $rest = @($rest -replace '^$', '""') }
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
