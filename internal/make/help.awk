# Prints the list of make help. The input is the Makefile, in which a description follows each target.
# The variable groups has the form "Heading: target target; Heading: target".

BEGIN { FS = ":.*## " }

/^[a-z -]+:.*## / {
	sub(/ .*/, "", $1) # A rule with several targets is listed under the first one.
	text[$1] = $2
}

END {
	for (g = 1; g <= split(groups, group, "; *"); g++) {
		split(group[g], part, ": ")
		print part[1] ":"
		for (t = 1; t <= split(part[2], name, " "); t++)
			printf "  make %-16s %s\n", name[t], text[name[t]]
		print ""
	}
}
