# Parses ranges and perfdata with Perl's Monitoring::Plugin. It reads one JSON
# object per line, and prints one in reply.
#
#   {"range": "10:20", "values": ["5", "15"]}   {"taken": true, "alerts": [true, false]}
#   {"perfdata": "a=1s;;2;0"}                   {"perfdata": [{"label": "a", ...}]}
#
# The module's error messages are omitted.
use strict;
use warnings;
use JSON::PP;
use Monitoring::Plugin::Performance;
use Monitoring::Plugin::Range;

local $SIG{__WARN__} = sub { };
my $json = JSON::PP->new->canonical;

sub range {
	my ($q) = @_;
	my $range = Monitoring::Plugin::Range->parse_range_string($q->{range});
	return { taken => JSON::PP::false } unless defined $range;
	return {
		taken  => JSON::PP::true,
		alerts => [ map { $range->check_range($_) ? JSON::PP::true : JSON::PP::false } @{ $q->{values} } ],
	};
}

sub perfdata {
	my ($q) = @_;
	my @fields = qw(label value uom warning critical min max);
	my @all;
	for my $p (Monitoring::Plugin::Performance->parse_perfstring($q->{perfdata})) {
		push @all, { map { ($_ => defined $p->$_ ? "" . $p->$_ : "") } @fields };
	}
	return { perfdata => \@all };
}

while (my $line = <STDIN>) {
	my $q = $json->decode($line);
	my $answer = exists $q->{range} ? range($q) : perfdata($q);
	print $json->encode($answer), "\n";
}
